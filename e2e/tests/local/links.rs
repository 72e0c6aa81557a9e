//! Links between groups: docs/guides/links.md, and deals between two consortia while relayers and nodes are killed.

use std::process::Stdio;
use std::time::{Duration, SystemTime};

use alloy_primitives::{Address, U256, address, hex, keccak256};
use alloy_sol_types::SolCall;
use althing_e2e::trade::{
    self, LAPSED, OPEN, SETTLED, SUPPLY, Terms, Trader, balanceOfCall, deal_id, dealsCall, lapseCall, offerCall,
    offline_tools, payCall, statesCall,
};
use althing_e2e::{Consortium, Edition, MACHINE_FUNCTIONS, Manifests, Page, Rpc, Shell, first_missing, run, until};
use anyhow::Context;
use serde_json::{Value, json};
use tokio::process::Child;

use crate::room;

const BOUND: Duration = Duration::from_secs(300);
const GATEWAY: Address = address!("0000000000000000000000000000000000001102");
const DEALS: u64 = 100;
const AMOUNT: u64 = 7;
const PRICE: u64 = 5;

#[tokio::test(flavor = "multi_thread")]
async fn page_moves_a_token_from_a_closed_group_to_the_other_edition() -> anyhow::Result<()> {
    let _room = room::enter().await;
    let page = Page::read("guides/links.md")?;
    let mut shell = Shell::new()?;
    shell.add_machine("banks")?;
    shell.add_machine("trade")?;
    let blocks = |heading: &str| page.section(heading)?.blocks("sh");
    let start = &blocks("## Start two consortia")?[1];
    let summaries = shell.run_commands(start, BOUND).await?;
    let urls = |chain_id: &str| {
        let line = summaries
            .lines()
            .find(|line| line.contains(chain_id) && line.contains("/group/1"));
        let url = line.and_then(|line| line.split_whitespace().find(|word| word.ends_with("/group/1")));
        url.with_context(|| format!("no URL of chain {chain_id} in:\n{summaries}"))
    };
    let [open, relay, send, watch] = [
        "## Open the link",
        "## Run a relayer",
        "## Send a message",
        "## Watch a link",
    ]
    .map(blocks);
    let (open, send) = (open?, send?);
    let relay = relay?;
    let declare = relay[0].replace("http://127.0.0.1:8645/group/1", urls("663879681")?);
    let read_id =
        |machine: &str| format!("id=$({machine} approvals -o json | sed -n 's/^    \"id\": \"\\(.*\\)\",$/\\1/p')\n");
    let script = [
        MACHINE_FUNCTIONS,
        &offline_tools(),
        &open[0],
        &open[1],
        &read_id("banks"),
        &open[2],
        &open[3],
        &read_id("trade"),
        &open[4],
        &declare,
        &relay[1],
        "relayer=$(banks status | awk '/with standard cryptography/ { print $1 }')\n",
        &relay[2],
        "ln -s ../state-banks/banks/relayers/payments.663879681/log/output.log relayer.log\n",
        "trap 'cat relayer.log' EXIT\n",
        &send[..3].concat(),
        &format!("eventually '{} | grep -F \"(70)\"'\n{}", send[3].trim(), send[3]),
        &watch?.concat(),
        r#"banks console --key alice.pem call LinkedToken $here move $bob 31
        eventually "grep \"message 2 fails.*today's limit\" relayer.log"
        eventually "trade status | grep -z ' 1[[:space:]]*received'"
        refused 'cannot be linked' trade link offer --group group-2
        refused 'Raft can have no links' trade link open banks.offer --group group-2 --as agency-b -f trade
        refused 'cannot link to itself' banks link open banks.offer --group payments --as bank-a -f banks
        head -c 100 trade.offer >cut.offer
        refused 'copy all of it' banks link open cut.offer --group payments --as bank-a -f banks
        own=../state-banks/banks/relayers/payments.663879681
        refused 'and not of .664010753, 9' althing link relay --chains 664010753 9 $own/own $own/peer
        refused 'must list nodes of one group' althing link relay banks trade --chains 1 2
        trade link close 664010753 --group group-1 --as agency-a -f trade
        "#,
        &read_id("trade"),
        r#"trade vote $id --as agency-b
        eventually "grep 'no open link' relayer.log"
        banks state export --group 1 --out banks.snapshot
        "#,
    ];
    let printed = shell.run_commands(&script.concat(), 2 * BOUND).await?;
    let missing = first_missing(&page.blocks("text")?.concat(), &printed, |text| text);
    assert!(missing.is_none(), "{missing:?} is not in:\n{printed}");
    assert!(printed.contains("event: MessageSent("), "{printed}");
    Ok(())
}

/// One of the two consortia.
struct Side {
    consortium: Consortium,
    _manifests: tempfile::TempDir,
}

impl Side {
    /// Starts a consortium, and deploys the contract with this `code` in it.
    async fn start(manifests: String, code: &[u8]) -> anyhow::Result<(Self, Trader)> {
        let folder = tempfile::tempdir()?;
        std::fs::write(folder.path().join("consortium.yaml"), &manifests)?;
        let consortium = Consortium::start_folder(folder.path()).await?;
        let rpc = consortium.member(0)?.admin(1)?;
        let account = consortium.account(&manifests, &rpc).await?;
        let side = Self {
            consortium,
            _manifests: folder,
        };
        Ok((side, Trader::deploy(rpc, account, code).await?))
    }

    async fn althing(&self, line: &str) -> anyhow::Result<String> {
        let mut command = self.consortium.althing()?;
        run(
            command.args(line.split(' ')).current_dir(self.consortium.scratch()),
            BOUND,
        )
        .await
    }

    /// Opens this end of the link, and makes the relayer's folder.
    async fn link_to(&self, peer: &Self) -> anyhow::Result<()> {
        let folder = self.consortium.scratch();
        peer.althing(&format!(
            "link offer --group 1 --out {}",
            folder.join("peer.offer").display()
        ))
        .await?;
        self.althing(&format!(
            "link open peer.offer --group 1 -f {}",
            self.consortium.manifests().display()
        ))
        .await?;
        let members = self.consortium.members()?;
        let urls = members
            .iter()
            .rev()
            .map(|member| Ok(format!("{}\n", member.rpc(1)?.url())));
        std::fs::write(folder.join("urls"), urls.collect::<anyhow::Result<String>>()?)?;
        let token = self.althing("token create relayer --role send").await?;
        Ok(std::fs::write(
            folder.join("token"),
            token.lines().next().unwrap_or_default(),
        )?)
    }
}

/// Returns the JSON of all blocks with their transactions.
async fn history(rpc: &Rpc) -> anyhow::Result<String> {
    let mut text = String::new();
    for height in 1..=rpc.height().await? {
        let block: Value = rpc
            .call("eth_getBlockByNumber", json!([format!("{height:#x}"), true]))
            .await?;
        text += &block.to_string();
    }
    Ok(text)
}

fn start_relayer(sides: [&Side; 2]) -> anyhow::Result<Child> {
    let mut command = sides[0].consortium.althing()?;
    command
        .args(["link", "relay", "--chains", "663879681", "663912449"])
        .args(sides.map(|side| side.consortium.scratch()));
    Ok(command.stdin(Stdio::null()).kill_on_drop(true).spawn()?)
}

fn unix_seconds() -> u64 {
    SystemTime::UNIX_EPOCH.elapsed().unwrap().as_secs()
}

#[tokio::test(flavor = "multi_thread")]
async fn deals_settle_or_lapse_on_both_sides_while_relayers_and_nodes_are_killed() -> anyhow::Result<()> {
    let _room = room::enter().await;
    let [delivery, payment] = trade::compile().await?;
    let closed = Manifests {
        restricts_reading: true,
        ..Manifests::uniform(4, 1)
    };
    let shared = Manifests {
        edition: Edition::Sm,
        ..Manifests::uniform(4, 1)
    };
    let (closed, mut private) = Side::start(closed.render(), &delivery).await?;
    let (shared, mut public) = Side::start(shared.render().replace("20260", "20261"), &payment).await?;
    let sides = [&closed, &shared];
    closed.link_to(&shared).await?;
    shared.link_to(&closed).await?;
    private.pair_with(&public).await?;
    public.pair_with(&private).await?;

    let seller = private.account.address();
    let [buyer, payee] = [keccak256("the buyer"), keccak256("the payee")].map(Address::from_word);
    let salt = |number: u64| keccak256(format!("the salt of {number}"));
    let id = |number: u64| deal_id(seller, salt(number));
    let mut relayer = start_relayer(sides)?;
    for wave in 0..DEALS / 10 {
        let numbers = 10 * wave..10 * wave + 10;
        // Some deadlines have passed before the offer arrives, and some pass at about the time of the payment.
        let offers = numbers.clone().map(|number| {
            let terms = Terms {
                payer: public.account.address(),
                payee,
                price: U256::from(PRICE),
                deadline: U256::from(unix_seconds() + [0, 2, 4, 3_600, 3_600][number as usize % 5]),
            };
            offerCall::new((salt(number), buyer, U256::from(AMOUNT), Address::ZERO, terms))
        });
        assert_eq!(private.send(private.contract, Vec::from_iter(offers)).await?, 10);
        // The relayer begins with the last node.
        let struck = &sides[wave as usize % 2].consortium;
        struck.member(3 - wave as usize % 3)?.kill().await?;
        let has_arrived = || async {
            public
                .read(public.contract, statesCall::new((id(numbers.end - 1),)))
                .await
                == Some(OPEN)
        };
        if wave % 3 != 0 {
            until("the last offer", BOUND, has_arrived).await?;
        }
        relayer.kill().await?;
        relayer = start_relayer(sides)?;
        public
            .send(public.contract, numbers.map(|number| payCall::new((id(number),))))
            .await?;
        struck.up().await?;
    }
    for number in 0..DEALS {
        let has_arrived = || async { public.read(public.contract, statesCall::new((id(number),))).await > Some(0) };
        until("an offer", BOUND, has_arrived).await?;
    }
    public
        .send(public.contract, (0..DEALS).map(|number| lapseCall::new((id(number),))))
        .await?;

    let mut settled = 0;
    for number in 0..DEALS {
        let decided = public.read(public.contract, statesCall::new((id(number),))).await;
        let delivered = || private.read(private.contract, dealsCall::new((id(number),)));
        until("a decision", BOUND, || async { delivered().await > Some(OPEN) }).await?;
        assert!(
            [Some(SETTLED), Some(LAPSED)].contains(&decided) && delivered().await == decided,
            "deal {number}"
        );
        settled += u64::from(decided == Some(SETTLED));
    }
    println!("{settled} of {DEALS} deals have settled");
    assert!((1..DEALS).contains(&settled));
    for (side, owner, expected) in [
        (&private, buyer, settled * AMOUNT),
        (&private, seller, SUPPLY - settled * AMOUNT),
        (&public, payee, settled * PRICE),
    ] {
        assert_eq!(
            side.read(side.token, balanceOfCall::new((owner,))).await,
            Some(expected)
        );
    }

    let seen = history(&public.rpc).await?;
    let has = |bytes: &[u8]| seen.contains(&hex::encode(bytes));
    assert!(has(private.contract.as_slice()) && has(id(0).as_slice()));
    let salts = (0..DEALS).map(|number| salt(number).to_vec());
    for secret in salts.chain([seller, buyer, private.token].map(|it| it.to_vec())) {
        assert!(!has(&secret), "the other group has seen {}", hex::encode(secret));
    }
    assert!(
        closed.consortium.member(0)?.rpc(1)?.height().await.is_err(),
        "the group is closed"
    );

    let series = format!(
        "althing_link_unacknowledged_messages{{group=\"1\",peer_chain_id=\"{}\"}}",
        public.chain_id
    );
    let node = closed.consortium.member(0)?;
    until("an empty backlog", BOUND, || async {
        node.metric(&series).await == Some(0.0)
    })
    .await?;
    let logs: Vec<Value> = public
        .rpc
        .call("eth_getLogs", json!([{"address": GATEWAY, "fromBlock": "0x1"}]))
        .await?;
    let topic = json!(keccak256("MessageExecuted(bytes32,uint64,uint64)"));
    assert_eq!(
        logs.iter().filter(|log| log["topics"][0] == topic).count() as u64,
        DEALS
    );
    Ok(())
}
