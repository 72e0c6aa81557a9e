//! Files that the system's OpenSSL writes, and keystores.

use std::process::Command;

use althing_key_files::{Curve, Error, Key, certificate_over, certificates_pem, key_pem};
use tempfile::TempDir;

const PASSPHRASE: Option<&[u8]> = Some(b"open sesame\n");
const SCRYPT: &str = include_str!("../testdata/scrypt.json");
const PBKDF2: &str = include_str!("../testdata/pbkdf2.json");

/// A folder with `key`, and `crt` over it.
struct Folder(TempDir);

#[expect(clippy::unwrap_used, reason = "a fixture")]
impl Folder {
    fn new(curve: &str) -> Self {
        let folder = Self(TempDir::new().unwrap());
        folder.run(&format!(
            "openssl ecparam -genkey -name {curve} | openssl pkey >key; openssl req -x509 -key key -subj /CN=own >crt; echo open sesame >pass"
        ));
        folder
    }

    fn run(&self, script: &str) -> Vec<u8> {
        let mut shell = Command::new("bash");
        let output = shell
            .args(["-eo", "pipefail", "-c", script])
            .current_dir(&self.0)
            .output();
        let output = output.unwrap();
        assert!(output.status.success(), "{script}: {output:?}");
        output.stdout
    }
}

#[test]
fn a_key_is_the_same_in_every_form() {
    for curve in ["prime256v1", "secp256k1", "SM2"] {
        let folder = Folder::new(curve);
        for script in [
            "cat key; echo",
            "echo 'Bag Attributes: none'; cat crt key crt",
            r"printf '\xef\xbb\xbf'; sed 's/$/\r/' key",
            "head -1 key; grep -v ^- key | base64 -d | base64 -w76; tail -1 key",
            "head -1 key; grep -v ^- key | tr -d '\\n'; echo; tail -1 key | tr -d '\\n'",
            "openssl ecparam -name prime256v1; openssl ec -in key",
            "openssl pkey -in key -text",
            "openssl ec -in key -no_public",
            "openssl ec -in key -conv_form compressed",
            "openssl ec -in key -conv_form hybrid",
            "openssl ec -in key -param_enc explicit",
            "openssl ec -in key -param_enc explicit | openssl pkey",
            "openssl ec -in key -outform DER",
            "openssl pkcs8 -topk8 -nocrypt -in key -outform DER; echo",
            "openssl pkcs12 -export -inkey key -in crt -passout pass:x | openssl pkcs12 -passin pass:x -nodes",
            "openssl pkey -in key -aes256 -passout file:pass",
            "openssl pkcs8 -topk8 -in key -v2 aes128 -v2prf hmacWithSHA512 -passout file:pass -outform DER",
            "openssl pkcs8 -topk8 -in key -scrypt -scrypt_N 1024 -passout file:pass",
        ] {
            let read =
                key_pem(&folder.run(script), PASSPHRASE).unwrap_or_else(|why| panic!("{curve}, {script}: {why}"));
            assert_eq!(read.as_bytes(), folder.run("cat key"), "{curve}, {script}");
        }
    }
}

#[test]
fn a_certificate_is_the_same_in_every_form() {
    let folder = Folder::new("prime256v1");
    let plain = folder.run("cat crt");
    for script in [
        r"printf '\xef\xbb\xbf'; sed 's/$/\r/' crt",
        r"printf 'issued by M\xfcller\n'; cat key; openssl x509 -in crt -text",
        "openssl x509 -in crt -outform DER",
        "openssl x509 -in crt -addtrust serverAuth -trustout",
    ] {
        assert_eq!(
            certificates_pem(&folder.run(script)).unwrap().as_bytes(),
            plain,
            "{script}"
        );
    }
    let key = Key::read(&folder.run("cat key"), None).unwrap();
    let chain = [Folder::new("prime256v1").run("cat crt"), plain.clone()].concat();
    assert_eq!(certificates_pem(&chain).unwrap().as_bytes(), chain);
    assert_eq!(certificate_over(key.point(), &chain).unwrap().as_bytes(), plain);
}

#[test]
fn a_refused_key_gets_its_true_reason() {
    let folder = Folder::new("prime256v1");
    for (script, reason) in [
        ("openssl genrsa 1024", "an RSA key"),
        ("openssl genrsa -traditional 1024", "an RSA key"),
        ("openssl genpkey -algorithm ed25519", "an Ed25519 key"),
        ("openssl ecparam -genkey -name secp384r1", "a P-384 key"),
        ("cat crt", "found a CERTIFICATE block, and no private key"),
        ("openssl pkey -in key -pubout -outform DER", "found a PUBLIC KEY block"),
        ("head -3 key", "cut off"),
        ("sed '2s/./!/' key", "not base64"),
        ("echo", "empty"),
        ("iconv -t UTF-16 key", "UTF-16"),
        (
            "openssl pkcs12 -export -inkey key -in crt -passout pass:x",
            "openssl pkcs12 -nodes",
        ),
        ("openssl ec -in key -aes256 -passout file:pass", "openssl pkcs8 -topk8"),
        ("openssl pkey -in key -des3 -passout file:pass", "openssl pkcs8 -topk8"),
        (
            "openssl pkey -in key -aes256 -passout pass:other",
            "passphrase is wrong",
        ),
        (
            "openssl pkcs8 -topk8 -in key -iter 2000001 -passout file:pass",
            "2000001 rounds",
        ),
    ] {
        let refusal = Key::read(&folder.run(script), PASSPHRASE).unwrap_err().to_string();
        assert!(refusal.contains(reason), "{script}: {refusal}");
    }
    let locked = folder.run("openssl pkey -in key -aes256 -passout file:pass");
    assert_eq!(Key::read(&locked, None).unwrap_err(), Error::PassphraseMissing);
    let rsa = folder.run("openssl genrsa 1024");
    assert_eq!(key_pem(&rsa, None).unwrap().as_bytes(), rsa, "TLS may use it");
}

#[test]
fn a_keystore_opens_with_its_passphrase_only() {
    for file in [SCRYPT, PBKDF2].map(str::as_bytes) {
        let key = Key::read(file, PASSPHRASE).unwrap();
        assert_eq!((key.curve(), key.secret()), (Curve::Secp256k1, &[0x46; 32]));
        assert_eq!(Key::read(file, None).unwrap_err(), Error::PassphraseMissing);
        assert_eq!(Key::read(file, Some(b"other")).unwrap_err(), Error::PassphraseWrong);
    }
}

#[test]
fn a_costly_or_altered_keystore_is_refused() {
    for (file, reason) in [
        (SCRYPT.replace("\"n\":1024", "\"n\":1073741824"), "N=1073741824"),
        (
            SCRYPT
                .replace("\"n\":1024", "\"n\":2")
                .replace("\"r\":8", "\"r\":1000000"),
            "r=1000000",
        ),
        (SCRYPT.replace("\"n\":1024", "\"n\":1000"), "look at its n"),
        (PBKDF2.replace("10240", "4000000000"), "4000000000 rounds"),
        (PBKDF2.replace("\"version\":3", "\"version\":1"), "look at its version"),
        (
            PBKDF2.replace("9d8a62", "000000"),
            "address does not match the decrypted key",
        ),
    ] {
        let refusal = Key::read(file.as_bytes(), PASSPHRASE).unwrap_err().to_string();
        assert!(refusal.contains(reason), "{refusal}");
    }
}

#[test]
fn no_change_of_a_byte_gives_another_key_or_a_panic() {
    let folder = Folder::new("prime256v1");
    let der = folder.run("openssl pkcs8 -topk8 -nocrypt -in key -outform DER");
    let key = Key::read(&der, None).unwrap();
    for (position, bit) in (0..der.len()).flat_map(|position| (0..8).map(move |bit| (position, bit))) {
        let mut changed = der.clone();
        changed[position] ^= 1 << bit;
        let read = Key::read(&changed, None);
        assert!(
            read.ok().is_none_or(|read| read.secret() == key.secret()),
            "byte {position}"
        );
        assert!(Key::read(&der[..position], None).is_err());
    }
}
