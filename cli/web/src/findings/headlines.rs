//! The Chinese headlines of findings.

use althing_bridge_types::Cause;
use althing_cli::doctor::Symptom;

/// Returns the Chinese headline for a symptom. The English one comes from the `Display` implementation of [`Symptom`].
pub(super) fn headline(symptom: &Symptom) -> String {
    let fixed = match symptom {
        Symptom::PortTaken { port } => return format!("端口 {port} 已被占用"),
        Symptom::Silent { pid: None } => "正在运行，但没有响应",
        Symptom::Silent { pid: Some(pid) } => return format!("进程 {pid} 正在运行，但没有响应"),
        Symptom::RefusedPeers { count, .. } => return format!("启动以来已拒绝对端 {count} 次"),
        Symptom::NoQuorum { live, needed } => {
            return format!("无法出块：在线的共识节点只有 {live} 个，需要 {needed} 个");
        }
        Symptom::FaultyTransaction { transaction, sender } => {
            return format!("来自 {sender} 的交易 {transaction} 触发了执行故障");
        }
        Symptom::Forked { height } => return format!("群组在区块 {height} 处分叉"),
        Symptom::Undeclared { nodes } => return format!("正在 {} 上运行，但清单中没有声明", nodes.join("、")),
        Symptom::BlockTimeAhead { seconds } => return format!("最新区块的时间比本机时钟快 {seconds} 秒"),
        Symptom::GenesisDiffers { group } => return format!("群组 {group} 的创世文件与区块 0 不一致"),
        Symptom::CertificateExpired { subject } => return format!("{subject} 的证书已过期"),
        Symptom::CertificateNotYetValid { subject } => return format!("{subject} 的证书尚未生效"),
        Symptom::CertificateExpiresSoon { subject } => return format!("{subject} 的证书即将到期"),
        Symptom::NotRunning => "进程未运行",
        Symptom::RefusesClients { .. } => "不响应本机的客户端",
        Symptom::NotReady => "正在运行，但尚未同步或连接",
        Symptom::ReloadFailed => "修改过的文件未全部生效",
        Symptom::ClockSkew => "时钟与其他节点不一致",
        Symptom::NoPeers => "没有已连接的对端",
        Symptom::RefusedByPeer => "被对端拒绝",
        Symptom::ConsensusStalled => "交易已等待半分钟，仍未出块",
        Symptom::SnapshotNotLoaded => "快照加载完成之前，不为客户端提供服务",
        Symptom::Halted => "群组已在此节点上中止",
        Symptom::GroupStopped => "群组已声明，但未在此节点上运行",
        Symptom::Joining => "节点正在加入群组",
        Symptom::Rejoining => "节点正在重新加入群组",
        Symptom::Removed => "节点已被移出群组",
        Symptom::MemberLacksGroup => "节点是群组成员，但未运行该群组",
        Symptom::RecoveryRefused => "节点未跟随群组的恢复",
        Symptom::GenesisDiffered => "节点启动时，创世文件与区块 0 不一致",
        Symptom::ManifestRefused => "清单被拒绝",
        Symptom::ManifestsUnreadable => "无法读取其清单",
        Symptom::PartlyApplied => "未完全按清单运行",
        Symptom::WellKnownKey => "使用了公开已知的密钥",
        Symptom::RecoveryMissing => "清单中缺少群组的恢复文档",
        Symptom::PermissionNotInForce => "上次启动时，已声明的权限尚未生效",
        Symptom::ReadOnly => "文件系统为只读",
        Symptom::DiskFull => "磁盘已满",
        Symptom::DiskFilling => "磁盘将满",
        Symptom::VolumeFilling => "存储卷将满",
        Symptom::DiskRunsOut => "磁盘将在两周内写满",
        Symptom::FolderForbidden => "没有写入目录的权限",
        Symptom::FolderUnwritable => "无法写入目录",
        Symptom::FileUnreadable => "无法读取文件",
        Symptom::NoCertificate => "文件中没有证书",
        Symptom::ForeignChain => "证书属于另一条链",
        Symptom::KeyUnreadable => "无法读取密钥",
        Symptom::KeyMismatch => "密钥与证书不匹配",
        Symptom::ForeignKey => "密钥属于另一个节点",
        Symptom::BridgeNotDeployed => "合约尚未部署",
        Symptom::AgentDown => "代理未运行",
        Symptom::Agent { cause } => match cause {
            Cause::Deficit => "锁定的代币不足以覆盖映射代币",
            Cause::Unreconciled => "两条链需要对账",
            Cause::UnsafeGroup => "单个机构即可控制跨链桥所在的群组",
            Cause::WrongContracts => "合约不属于此跨链桥",
            Cause::SignerUnavailable => "代理在硬件安全模块中的密钥无法签名",
            Cause::BadConfig => "代理无法使用其配置文件",
            Cause::WrongChain => "端点属于另一条链",
            Cause::EndpointsDisagree => "各端点的应答不一致",
            Cause::Unreachable => "无法连接到链",
            Cause::CatchingUp => "代理仍在读取链上数据",
            Cause::NotASigner => "合约中没有列出此代理",
            Cause::NoGas => "代理无法支付 Gas 费用",
            Cause::TransactionsStuck => "代理的交易迟迟未上链",
            Cause::FalseSignature => "有签名方发布了虚假签名",
            Cause::EndpointFaulty => "有端点出现故障",
            Cause::Undeliverable => "已签名的转账暂时无法投递",
            Cause::SettingsDiffer => "合约与清单不一致",
        },
        Symptom::KeyUnavailable => "正在等待数据密钥",
        Symptom::CannotSign => "硬件安全模块中的密钥无法签名",
        Symptom::KeyUntested => "无法测试硬件安全模块中的密钥",
        Symptom::KeyAtRisk => "重启后可能无法取得数据密钥",
        Symptom::BackupFailed => "账本备份失败",
        Symptom::CheckpointOutdated => "其检查点之后已有共识节点退出",
        Symptom::OldStatesMissing => "已连接的成员均没有完整的历史状态",
        Symptom::NoArchiveNode => "已没有可用的归档节点",
        Symptom::ArchiveIncomplete => "已声明为归档节点，但缺少历史状态",
        Symptom::StoreUnavailable => "数据库服务器不可用",
        Symptom::StoreRefused => "无法使用数据库服务器",
        Symptom::StoreSlow => "数据库服务器响应缓慢",
        Symptom::Fenced => "另一个进程已接管其数据库",
        Symptom::TakingOver => "正在从数据库复制最新状态",
        Symptom::MovingIn => "账本正在迁入数据库",
        Symptom::MovingOut => "账本正在迁出数据库",
        Symptom::SealersShareStore { .. } => "过多共识节点共用一台数据库服务器",
        Symptom::NoOperator => "没有控制器",
        Symptom::SealersDown { nodes } => return format!("其他机构的共识节点已离线：{}", nodes.join("、")),
        Symptom::PowerConcentrated { alone } => {
            let names: Vec<_> = alone
                .iter()
                .map(|it| it.agency.as_deref().unwrap_or("未知方"))
                .collect();
            return format!("单个机构的控制力过大：{}", names.join("、"));
        }
        Symptom::GovernanceAccountHasCode { owner } => return format!("{owner} 的治理账户带有代码"),
        Symptom::NoSpareSealer => "无法容忍任何故障",
        Symptom::KeysUnprotected => "没有已知的密钥备份",
        Symptom::NamespaceUnprotected => "一条 kubectl delete namespace 命令即可删除其密钥和账本",
        Symptom::OperatorUnknown => "可能没有控制器",
        Symptom::OperatorRefuses => "控制器不进行任何修复",
        Symptom::Unexamined => "未检查其对端、时钟和磁盘",
        Symptom::Condition { reason: None, .. } => "控制器尚未处理其清单",
        Symptom::Condition {
            reason: Some(reason), ..
        } => super::reasons::in_chinese(*reason).0,
    };
    fixed.to_owned()
}
