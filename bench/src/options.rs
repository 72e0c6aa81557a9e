//! The command-line options that several benchmarks share.

use std::sync::Arc;
use std::time::Duration;

use althing_e2e::Edition;
use althing_servers::SoftHsm;
use clap::Args;

use crate::load;
use crate::token::Payees;

/// Options common to all benchmarks.
#[derive(Clone, Debug, Args)]
pub(crate) struct Options {
    /// How long a load is sustained
    #[arg(long, global = true, default_value_t = 60)]
    pub(crate) seconds: u64,
    /// How often each part is run; the figures are medians
    #[arg(long, global = true, default_value_t = 3)]
    pub(crate) runs: usize,
    /// The edition of the group
    #[arg(long, global = true, value_enum, default_value_t = Edition::Standard)]
    pub(crate) edition: Edition,
    /// Transactions in one JSON-RPC batch
    #[arg(long, global = true, default_value_t = 100)]
    pub(crate) batch: usize,
    /// Accounts that send, each in the order of its nonces
    #[arg(long, global = true, default_value_t = 4000)]
    pub(crate) accounts: usize,
    /// Storage slots that the token has before the load of throughput and compare
    #[arg(long, global = true, default_value_t = 5_000_000)]
    pub(crate) slots: u64,
    /// The receivers of the transfers in throughput
    #[arg(long, global = true, value_enum, default_value_t = Payees::New)]
    pub(crate) payees: Payees,
    /// The transfers in a load of throughput and compare; with 0, and in the SM edition, it lasts --seconds instead
    #[arg(long, global = true, default_value_t = 1_000_000)]
    pub(crate) transfers: u64,
    /// Transfers a second to sign for the throughput run; more than the group takes
    #[arg(long, global = true, default_value_t = 8000)]
    pub(crate) offered: u64,
    /// Transfers a second of the latency run; half the measured throughput when not given
    #[arg(long, global = true)]
    pub(crate) rate: Option<u64>,
    /// Gas of a block of geth; 40000000 are about 1,100 transfers, about as many as a block of ours has
    #[arg(long, global = true, default_value_t = 40_000_000)]
    pub(crate) gas_limit: u64,
    /// Transactions of the restart run
    #[arg(long, global = true, default_value_t = 100_000)]
    pub(crate) transactions: u64,
}

/// The point at which a load ends, counted from the end of its warm-up.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Length {
    Time(Duration),
    Transfers(u64),
}

impl Options {
    pub(crate) fn duration(&self) -> Duration {
        Duration::from_secs(self.seconds)
    }

    /// Returns how many transfers each account signs before a load of this length, so that they outlast it.
    pub(crate) fn transfers_per_account(&self, length: Length) -> u64 {
        let measured = match length {
            Length::Transfers(transfers) => transfers + 2 * load::UNDER_WAY_MAX,
            Length::Time(time) => self.offered * time.as_secs(),
        };
        (measured + self.offered * load::WARM_UP.as_secs()).div_ceil(self.accounts as u64)
    }

    /// Returns the length of a load that should span several compactions, each of which would decide a short one.
    pub(crate) fn long_load(&self) -> Length {
        // The SM edition's transactions have FISCO's format, and would expire during a long load.
        if self.transfers == 0 || self.edition == Edition::Sm {
            Length::Time(self.duration())
        } else {
            Length::Transfers(self.transfers)
        }
    }

    /// The options that show a load's figures again.
    pub(crate) fn load_arguments(&self) -> String {
        let Self {
            seconds,
            transfers,
            batch,
            accounts,
            offered,
            runs,
            slots,
            edition,
            ..
        } = self;
        let edition = edition.as_str().to_lowercase();
        let payees = format!("{:?}", self.payees).to_lowercase();
        format!(
            "--edition {edition} --seconds {seconds} --transfers {transfers} --batch {batch} --accounts {accounts} --slots {slots} --payees {payees} --offered {offered} --runs {runs}"
        )
    }
}

/// The option of the parts that can run with the keys in an HSM.
#[derive(Clone, Copy, Debug, Default, Args)]
pub(crate) struct HsmOption {
    /// Keeps the sealers' keys in SoftHSM, and delays each signature by so many milliseconds
    #[arg(long, value_name = "MILLISECONDS")]
    hsm_ms: Option<u64>,
}

impl HsmOption {
    /// Creates the token, if the option is given.
    pub(crate) fn token(self) -> anyhow::Result<Option<Arc<SoftHsm>>> {
        Ok(self.hsm_ms.map(SoftHsm::new).transpose()?.map(Arc::new))
    }

    /// Returns the option as it was given, after a space.
    pub(crate) fn argument(self) -> String {
        self.hsm_ms.map(|ms| format!(" --hsm-ms {ms}")).unwrap_or_default()
    }
}
