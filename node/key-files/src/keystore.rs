//! Decrypts Ethereum keystore files, as geth, Parity and wallets write them (Web3 Secret Storage Definition, version
//! 3).

use std::num::NonZeroU32;

use aes::cipher::{KeyIvInit, StreamCipher};
use alloy_primitives::{hex, keccak256};
use ring::pbkdf2;
use serde_json::Value;
use zeroize::Zeroizing;

use crate::error::Error;
use crate::key::{Curve, Key};
use crate::locked::{Opened, check_rounds, check_scrypt};

fn wrong(field: &str) -> Error {
    Error::malformed(format!(
        "it is not a keystore of version 3 with aes-128-ctr, and scrypt or PBKDF2 with hmac-sha256: look at its {field}"
    ))
}

fn bytes(object: &Value, field: &str) -> Result<Vec<u8>, Error> {
    let digits = object[field].as_str().and_then(|digits| hex::decode(digits).ok());
    digits.ok_or_else(|| wrong(field))
}

pub(crate) fn decrypt(file: &[u8], passphrase: Option<&[u8]>) -> Opened {
    let file: Value = serde_json::from_slice(file).map_err(|_| wrong("JSON"))?;
    if file["version"] != 3 {
        return Err(wrong("version"));
    }
    // The ethers library capitalises this field's name.
    let crypto = file.get("crypto").unwrap_or_else(|| &file["Crypto"]);
    if crypto["cipher"] != "aes-128-ctr" {
        return Err(wrong("cipher"));
    }
    let start: [u8; 16] = bytes(&crypto["cipherparams"], "iv")?
        .try_into()
        .map_err(|_| wrong("iv"))?;
    let mut secret = Zeroizing::new(bytes(crypto, "ciphertext")?);
    let mac = bytes(crypto, "mac")?;
    let derived = derive(crypto, passphrase)?;
    let (cipher_key, mac_key) = derived.split_at(16);
    if keccak256([mac_key, &secret].concat())[..] != mac[..] {
        return Err(Error::PassphraseWrong);
    }
    let mut cipher = ctr::Ctr128BE::<aes::Aes128>::new_from_slices(cipher_key, &start).map_err(|_| wrong("iv"))?;
    cipher.apply_keystream(&mut secret);
    let key = Key::new(Curve::Secp256k1, &secret)?;
    // The MAC does not cover the iv, and another iv gives another key.
    if bytes(&file, "address").is_ok_and(|address| address[..] != keccak256(key.point())[12..]) {
        return Err(Error::malformed("its address does not match the decrypted key"));
    }
    Ok(key.to_der())
}

/// Derives a keystore's cipher key and MAC key from the passphrase, with the scrypt or PBKDF2 parameters in `crypto`.
/// Only 32 bytes are derived, whatever `dklen` says.
fn derive(crypto: &Value, passphrase: Option<&[u8]>) -> Result<Zeroizing<[u8; 32]>, Error> {
    let parameters = &crypto["kdfparams"];
    let number = |field| {
        let found = parameters[field].as_u64().and_then(|it| u32::try_from(it).ok());
        found.and_then(NonZeroU32::new).ok_or_else(|| wrong(field))
    };
    let salt = bytes(parameters, "salt")?;
    let passphrase = passphrase.ok_or(Error::PassphraseMissing);
    let mut derived = Zeroizing::new([0; 32]);
    if crypto["kdf"] == "scrypt" {
        let n = number("n")?.get();
        let r = number("r")?.get();
        let p = number("p")?.get();
        check_scrypt(n.into(), r.into(), p.into())?;
        if !n.is_power_of_two() {
            return Err(wrong("n"));
        }
        let log_n = u8::try_from(n.ilog2()).ok();
        let cost = log_n.and_then(|log_n| scrypt::Params::new(log_n, r, p).ok());
        let cost = cost.ok_or_else(|| wrong("n"))?;
        scrypt::scrypt(passphrase?, &salt, &cost, &mut *derived).map_err(|_| wrong("dklen"))?;
    } else if crypto["kdf"] == "pbkdf2" && parameters["prf"] == "hmac-sha256" {
        let rounds = number("c")?;
        check_rounds(rounds.get().into())?;
        pbkdf2::derive(pbkdf2::PBKDF2_HMAC_SHA256, rounds, &salt, passphrase?, &mut *derived);
    } else {
        return Err(wrong("kdf"));
    }
    Ok(derived)
}
