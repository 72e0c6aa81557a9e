//! Builds the JSON plans that `assets/wallet.js` executes with the user's browser wallet.
//!
//! A plan names the chain, the checks to make and the transactions to send, each with the message to display. This
//! module performs no I/O.

use alloy_primitives::{Address, B256, Bytes, U256, hex};
use alloy_sol_types::SolCall;
use althing_bridge::abi::Erc20::{allowanceCall, approveCall, balanceOfCall};
use althing_bridge::abi::Hook::checkCall;
use althing_bridge::abi::Router::transferRemoteCall;
use althing_bridge_types::{Cause, Side, Transfer, is_mistyped};
use althing_cli::bridge::amount;
use althing_cli::status::BridgeVerdict;
use serde_json::{Value, json};

use super::view::View;
use crate::t;
use crate::words::Language;

/// A bridge deposit or withdrawal that the user entered in the form, after validation.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Order {
    pub origin: Side,
    /// The amount to transfer, in the token's smallest unit.
    pub amount: U256,
    /// The recipient on the destination chain, or `None` for the sender's own account.
    pub recipient: Option<Address>,
}

/// The reason why the form does not describe a valid transfer.
#[derive(Clone, Copy, Debug)]
pub(super) enum InvalidOrder {
    Amount,
    BelowMinimum(U256),
    AboveLimit(U256),
    Recipient,
    Checksum,
    ZeroAddress,
}

impl InvalidOrder {
    /// Explains the mistake in the reader's language.
    pub(super) fn sentence(self, view: View<'_>) -> String {
        match self {
            Self::Amount => {
                let decimals = view.token.decimals;
                t!(
                    view,
                    "Give an amount above 0, such as 12.5, with at most {decimals} digits after the point.",
                    "请输入大于 0 的数量，例如 12.5，小数点后最多 {decimals} 位。"
                )
            }
            Self::BelowMinimum(least) => {
                let least = view.tokens(least);
                t!(view, "The smallest transfer is {least}.", "单笔最小数量为 {least}。")
            }
            Self::AboveLimit(most) => {
                let most = view.tokens(most);
                t!(view, "The limit for one transfer is {most}.", "单笔限额为 {most}。")
            }
            Self::Recipient => t!(
                view,
                "The recipient is 0x and 40 hexadecimal digits.",
                "收款地址应为 0x 加 40 位十六进制数字。"
            ),
            Self::Checksum => t!(
                view,
                "The recipient's checksum is wrong: a character may be mistyped.",
                "收款地址的校验和不正确，可能有字符输入错误。"
            ),
            Self::ZeroAddress => t!(
                view,
                "Tokens sent to address 0 would be lost.",
                "发送到零地址的代币将会丢失。"
            ),
        }
    }
}

pub(super) fn origin(view: View<'_>) -> Side {
    match view.cx.address.query.get("direction") {
        Some("withdraw") => Side::Home,
        _ => Side::Foreign,
    }
}

/// Reads a transfer from the fields of the form, which are in the query of the URL.
pub(super) fn order(view: View<'_>) -> Result<Order, InvalidOrder> {
    let query = &view.cx.address.query;
    let origin = origin(view);
    let decimals = view.token.decimals;
    let recipient = query.get("recipient").map(recipient).transpose()?;
    let amount = query.get("amount").and_then(|it| amount::parse(it, decimals).ok());
    let amount = amount.filter(|it| !it.is_zero()).ok_or(InvalidOrder::Amount)?;
    let limits = view.chains[origin].limits;
    if amount.saturating_add(view.chains[origin].fee.of(amount)) < limits.minimum {
        return Err(InvalidOrder::BelowMinimum(limits.minimum));
    }
    if amount > limits.maximum {
        return Err(InvalidOrder::AboveLimit(limits.maximum));
    }
    Ok(Order {
        origin,
        amount,
        recipient,
    })
}

fn recipient(text: &str) -> Result<Address, InvalidOrder> {
    let digits = text.strip_prefix("0x").unwrap_or_default();
    let Ok(address) = digits.parse::<Address>() else {
        return Err(InvalidOrder::Recipient);
    };
    if is_mistyped(address, text) {
        return Err(InvalidOrder::Checksum);
    }
    if address.is_zero() {
        return Err(InvalidOrder::ZeroAddress);
    }
    Ok(address)
}

/// Returns a message that explains why no transfer should be sent now, or `None` if the bridge is open. The page must
/// check this itself, because the contracts accept transfers even when no agent will sign them.
pub(super) fn closure(view: View<'_>) -> Option<String> {
    match view.bridge.verdict {
        BridgeVerdict::Paused => Some(paused(view.language())),
        verdict if verdict.is_stop() => Some(t!(
            view,
            "The bridge has stopped, so a transfer would not arrive. This page sends none until it runs again.",
            "跨链桥已停止，转账将无法到账。在其恢复运行之前，本页面不会发送转账。"
        )),
        _ => {
            let mut problems = view.bridge.signers.iter().flat_map(|it| &it.problems);
            problems.find(|it| it.cause == Cause::WrongContracts).map(|_| {
                t!(
                    view,
                    "An agent reports that the contracts are not the expected ones. This page sends nothing until that is resolved.",
                    "有代理对合约存疑。在问题解决之前，本页面不会发送转账。"
                )
            })
        }
    }
}

fn paused(language: Language) -> String {
    t!(
        language,
        "The agencies have paused the bridge.",
        "各机构已暂停此跨链桥。"
    )
}

fn call(to: Address, call: &impl SolCall) -> Value {
    json!({"to": to, "data": Bytes::from(call.abi_encode())})
}

/// Builds the wallet script's JSON plan for the transfer in the form: checks, token approvals and the transfer itself.
/// If the form is invalid or the bridge is closed, the JSON holds only a `refusal` message.
pub(super) fn transfer(view: View<'_>, sender: Address) -> Value {
    let order = match closure(view).map_or_else(|| order(view).map_err(|it| it.sentence(view)), Err) {
        Ok(order) => order,
        Err(refusal) => return json!({"refusal": refusal}),
    };
    let Order { origin, amount, .. } = order;
    let recipient: B256 = order.recipient.unwrap_or(sender).into_word();
    let here = &view.chains[origin];
    let token = view.token_on(origin);
    let tokens = view.tokens(amount);
    let from = view.chain_name(origin);
    let to = view.chain_name(origin.other());
    let total = amount.saturating_add(here.fee.of(amount));
    let needed = view.tokens(total);
    let checks = json!([
        {"call": call(here.hook, &checkCall { recipient, amount }), "reasons": reasons(view.language())},
        {"call": call(token, &balanceOfCall { account: sender }), "least": total, "otherwise":
            t!(view, "Your account has less than {needed} on {from}.", "您在 {from} 上的余额不足 {needed}。")},
    ]);
    let mut steps = vec![];
    // The wrapped token is burnt by its own contract, which needs no approval.
    if origin == Side::Foreign {
        let owner = sender;
        let spender = here.router;
        let allowed = |least: U256| json!({"call": call(token, &allowanceCall { owner, spender }), "least": least});
        let approval = |amount| call(token, &approveCall { spender, amount });
        // Some tokens change an allowance only from or to 0.
        steps.push(json!({
            "call": approval(U256::ZERO), "only": allowed(U256::ONE), "unless": allowed(amount),
            "prompt": t!(view, "In your wallet, take back an earlier approval that is too small.", "请在钱包中撤销之前额度不足的授权。"),
        }));
        steps.push(json!({
            "call": approval(amount), "unless": allowed(amount),
            "prompt": t!(view, "In your wallet, allow the bridge to take exactly {tokens}.", "请在钱包中授权跨链桥使用 {tokens}，不多不少。"),
        }));
    }
    let destination = view.chains[origin.other()].domain;
    let mut prompt = t!(
        view,
        "In your wallet, confirm the transfer of {tokens} to {to}.",
        "请在钱包中确认将 {tokens} 转至 {to}。"
    );
    if total > amount {
        prompt += &t!(view, " With the fee, it takes {needed}.", "含手续费共需 {needed}。");
    }
    steps.push(
        json!({"call": call(here.router, &transferRemoteCall { destination, recipient, amount }), "prompt": prompt}),
    );
    let done = t!(
        view,
        "{tokens} are on their way to {to}. The transaction:",
        "{tokens} 正在转往 {to}。交易："
    );
    json!({"chain": chain(view, origin), "checks": checks, "steps": steps, "done": done})
}

/// Builds the wallet script's JSON plan for delivering a transfer manually. Returns `None` unless the transfer is fully
/// signed and awaits delivery.
pub(super) fn delivery(view: View<'_>, transfer: &Transfer) -> Option<Value> {
    let side = transfer.origin.other();
    let step = json!({
        "call": {"to": view.chains[side].mailbox, "data": transfer.delivery.as_ref()?},
        "prompt": t!(view, "In your wallet, confirm the delivery. It costs only its gas.", "请在钱包中确认投递。只需支付 Gas 费用。"),
    });
    let done = t!(view, "Delivered. The transaction:", "已投递。交易：");
    Some(json!({"chain": chain(view, side), "checks": [], "steps": [step], "done": done}))
}

/// Builds the JSON with which the wallet script reads and displays the token balance of `account` on the form's source
/// chain.
pub(super) fn balance(view: View<'_>, account: Address) -> Value {
    let side = origin(view);
    let token = view.token;
    json!({
        "chainId": format!("{:#x}", view.chains[side].chain_id), "call": call(view.token_on(side), &balanceOfCall { account }),
        "decimals": token.decimals, "symbol": token.symbol,
        "elsewhere": t!(view, "your wallet is on another chain", "钱包当前位于其他链"),
    })
}

/// Builds the JSON with which the wallet script selects the chain of `side`. It includes an RPC URL only for a group
/// with a known endpoint; a foreign chain's endpoints are secret and unknown to the web console.
fn chain(view: View<'_>, side: Side) -> Value {
    let id = view.chains[side].chain_id;
    let hex = format!("{id:#x}");
    let added = view
        .group(side)
        .and_then(|group| crate::wallet::network(view.cx, group, id));
    let wrong = t!(
        view,
        "Your wallet is on another chain. Add or select the network with chain id {id} there, and try again.",
        "钱包当前位于其他链。请在钱包中添加或选择链 ID 为 {id} 的网络，然后重试。"
    );
    json!({"chainId": hex, "added": added, "wrong": wrong})
}

/// Returns the known revert reasons of the bridge's hook contract. Each entry has a phrase to search for in an error,
/// that phrase in hex as it appears in revert data, and the translated message to show.
fn reasons(language: Language) -> Vec<(&'static str, String, String)> {
    let all = [
        (
            "not on the allow-list",
            t!(
                language,
                "The recipient is not on the bridge's allow-list. Ask one of its agencies to add the account.",
                "收款地址不在跨链桥的白名单中。请联系任一签名机构添加该账户。"
            ),
        ),
        (
            "left of the daily limit",
            t!(
                language,
                "The amount is above what is left of the daily limit. Send less, or later.",
                "该数量超过了今日剩余的限额。请减少数量或稍后再试。"
            ),
        ),
        (
            "a contract of the bridge",
            t!(
                language,
                "The recipient is the token or a contract of the bridge, where the tokens would be lost.",
                "收款地址是代币或跨链桥的合约，代币将会丢失。"
            ),
        ),
        ("the bridge is paused", paused(language)),
    ];
    all.map(|(words, sentence)| (words, hex::encode(words), sentence))
        .into()
}

/// Returns the wallet script's general status and error messages in `language`, as a JSON object.
pub(super) fn words(language: Language) -> Value {
    json!({
        "declined": t!(language, "You declined in the wallet. The transfer was not sent.", "您已在钱包中拒绝，转账未发送。"),
        "failed": t!(language, "The wallet reports an error:", "钱包报告了错误："),
        "wouldFail": t!(language, "This was not sent, because it would fail:", "该交易会失败，因此未发送："),
        "waiting": t!(language, "Waiting for the block of the transaction", "正在等待交易上链："),
        "reverted": t!(language, "The chain has refused the transaction", "链拒绝了该交易："),
        "late": t!(language, "Check your wallet before you send again. After ten minutes, this transaction is still not in a block:", "再次发送之前，请先在钱包中查看。该交易十分钟后仍未上链："),
        "noPlan": t!(language, "The console could not prepare the transaction, and nothing was sent. Try again.", "控制台未能生成交易，未发送任何内容。请重试。"),
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::bridges::tests::context;

    const SENDER: Address = Address::repeat_byte(7);

    fn plan(query: &str) -> Value {
        let cx = context(&format!("/bridges/rlc?{query}"));
        transfer(View::of(&cx, &cx.status.bridges[0]).unwrap(), SENDER)
    }

    fn decoded<T: SolCall>(step: &Value) -> T {
        T::abi_decode(&hex::decode(step["call"]["data"].as_str().unwrap()).unwrap()).unwrap()
    }

    #[test]
    fn deposit_approves_exactly_its_amount_and_withdrawal_nothing() {
        // A double has no room for the last digit.
        let deposit = plan("amount=99.000000000000000001");
        let units = U256::from(99 * 10_u128.pow(18) + 1);
        assert_eq!(decoded::<approveCall>(&deposit["steps"][1]).amount, units);
        let sent = decoded::<transferRemoteCall>(&deposit["steps"][2]);
        assert_eq!(
            (sent.destination, sent.recipient, sent.amount),
            (2, SENDER.into_word(), units)
        );
        let withdrawal = plan("direction=withdraw&amount=1");
        assert_eq!(decoded::<transferRemoteCall>(&withdrawal["steps"][0]).destination, 1);
        assert_eq!(withdrawal["chain"]["chainId"], "0x2");
    }

    #[test]
    fn bad_fields_get_a_sentence_and_no_transaction() {
        let to = |digits: &str| format!("amount=1&recipient=0x{digits:0>40}");
        for (query, words) in [
            ("amount=1,5".to_owned(), "Give an amount"),
            ("amount=-1".to_owned(), "Give an amount"),
            (format!("amount=1.{:019}", 1), "at most 18 digits"),
            ("amount=0.5".to_owned(), "smallest transfer is 1 "),
            ("amount=1000.1".to_owned(), "one transfer is 1,000 "),
            ("amount=1&recipient=bob".to_owned(), "40 hexadecimal"),
            (to("0"), "address 0"),
            (to("5aAeb6053F3E94C9b9A09f33669435E7Ef1BeAeD"), "checksum"),
        ] {
            let plan = plan(&query);
            assert!(plan["refusal"].as_str().unwrap().contains(words), "{query}: {plan}");
            assert!(plan["steps"].is_null());
        }
        assert!(plan(&to("5aAeb6053F3E94C9b9A09f33669435E7Ef1BeAed"))["refusal"].is_null());
    }

    #[test]
    fn reasons_are_words_of_the_hook() {
        let source = include_str!("../../../../bridge/contracts/Hook.sol");
        for (words, ..) in reasons(Language::English) {
            assert!(source.contains(words), "{words}");
        }
    }
}
