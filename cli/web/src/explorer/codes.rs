//! Translated descriptions of receipt status codes and of the result codes of system contracts.

use althing_cli::fisco_console::decoding;

use crate::t;
use crate::words::Language;

/// Describes the status of a failed transaction. `reason` is the text in its output, if it has one.
pub(super) fn status_meaning(language: Language, status: u64, reason: Option<&str>) -> String {
    match status {
        10 => t!(
            language,
            "It met a bad instruction, as after a failed assert",
            "遇到非法指令，例如断言失败"
        ),
        // The limits on work, memory, code and events share this status with the limit on gas.
        12 if reason.is_some_and(|reason| reason.contains("limit exceeded")) => {
            t!(language, "It exceeded a limit", "超出了资源上限")
        }
        12 => t!(language, "It ran out of gas", "Gas 已耗尽"),
        21 => t!(language, "A system contract refused it", "被系统合约拒绝"),
        22 => t!(language, "The contract reverted it", "已被合约回滚"),
        25 => t!(language, "The sender lacks a permission", "发送方没有权限"),
        26 => t!(language, "There is no contract at the address", "该地址上没有合约"),
        30 => t!(language, "The contract is frozen", "合约已被冻结"),
        31 => t!(language, "The account is frozen", "账户已被冻结"),
        _ => t!(language, "The EVM stopped it", "EVM 中止了执行"),
    }
}

/// Describes a system contract's error code in `language`. English uses the messages of `althing console`. Chinese
/// shares one message among related codes, and pages show the exact code next to it.
pub(super) fn code_meaning(language: Language, code: i64) -> String {
    if language == Language::English {
        let meaning = decoding::code_meaning(code);
        return format!("Nothing was changed: {meaning}.");
    }
    let meaning = match code.unsigned_abs() {
        50_000 | 51_905 | 53_000 => "账户没有权限，或账本规则不允许",
        50_001 => "同名的数据表已存在",
        50_002..=50_006 | 51_002 | 51_201 => "名称或取值过长",
        50_007 | 50_008 => "字段名重复或无效",
        50_100 => "没有这张数据表",
        50_101 | 53_008 => "合约没有这个函数",
        50_102 | 51_903 | 52_009 => "地址无效",
        51_000 | 51_902 | 52_006 | 53_006 => "该权限已授予",
        51_001 | 51_906 | 52_007 | 53_007 => "该权限未曾授予",
        51_003 | 51_904 => "该地址上没有合约",
        51_004 => "该权限须由委员会投票授予",
        51_100 => "nodeID 不是 128 位十六进制数",
        51_101 => "群组将没有共识节点",
        51_102 => "节点未连接",
        51_103 => "节点不在群组中",
        51_104 => "节点已是共识节点",
        51_105 => "节点已是观察节点",
        51_200 => "该名称和版本已注册",
        51_300 => "系统配置没有这个键，或取值无效",
        51_400..=51_406 => "用户或金额无效，或余额不足",
        51_500..=51_502 => "记录或条件的 JSON 无效",
        51_503 => "不能修改记录的主键",
        51_600 | 51_700 | 51_800 => "密文或签名无效",
        51_900 | 52_011 => "已处于冻结状态",
        51_901 | 52_010 => "未处于冻结状态",
        51_907 => "不能移除合约的最后一名管理员",
        52_000 => "账户已有席位",
        52_001 => "账户没有席位，或持有最后一个席位",
        52_002 => "发送方在委员会中没有席位",
        52_003 => "取值超出范围",
        52_004 | 52_005 => "运维账户不能同时持有席位",
        52_008 => "没有这个账户",
        52_012 => "已是该取值",
        _ => "合约不接受此请求",
    };
    format!("未作任何更改：{meaning}。")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn exceeded_limit_is_not_called_a_lack_of_gas() {
        let meaning = |reason| status_meaning(Language::English, 12, reason);
        assert_eq!(meaning(None), "It ran out of gas");
        assert_eq!(meaning(Some("event limit exceeded: divide it")), "It exceeded a limit");
    }
}
