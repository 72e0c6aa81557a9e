//! The reasons of the operator's status conditions, in Chinese. Text between backticks is code.

use althing_planner::health::status::Reason;

/// Returns the headline and the remedy for a condition with this reason.
pub(super) const fn in_chinese(reason: Reason) -> (&'static str, &'static str) {
    use Reason::*;
    match reason {
        PartlyApplied => ("未完全按清单运行", "请按详细信息采取措施，或排除其中指出的原因。"),
        Progressing => ("正在处理", "无需操作。"),
        ReferenceMissing => ("引用的对象不存在", "请应用所引用的对象，或修正其名称。"),
        DependencyNotReady => ("依赖的对象尚未就绪", "请先让详细信息中指出的对象就绪。"),
        InvalidSpec => ("清单中有无效的字段", "请修正详细信息中指出的字段，然后重新应用。"),
        KeyMissing | KeyMismatch => ("密钥丢失或已被替换", "请从备份中恢复保存原密钥的 Secret。"),
        KeyUnreadable => ("无法读取密钥", "请按详细信息修正该 Secret。"),
        SignerUnavailable => ("硬件安全模块中的密钥无法使用", "请按详细信息修复签名服务、令牌或 PIN。"),
        AwaitingKeyBackup => ("正在等待密钥备份", "请等待；如果密钥备份失败，请先处理该问题。"),
        KeyBackupFailed => ("密钥备份失败", "请修正联盟的 `spec.backup`、其 Secret 或备份目标。"),
        NamespaceCopied => (
            "此命名空间是一个副本",
            "除非原命名空间已丢失，否则请删除此副本（`docs/guides/drills.md`）。",
        ),
        RestoreRequired => ("需要先恢复密钥", "请按 `docs/guides/disaster-recovery.md` 恢复密钥。"),
        CertificateInvalid => ("证书无效", "请修正详细信息中指出的证书。"),
        CertificateExpired => ("证书已过期", "请让签发方恢复就绪，证书随后会自动续签。"),
        AttestationInvalid | AttestationMissing => ("机构的签名缺失或无效", "请直接向该机构重新索取其导出的文件。"),
        BoughtElsewhere => (
            "链证书即将到期，且不会自动续签",
            "请按 `docs/guides/keys.md` 及时签发下一张链证书。",
        ),
        AwaitingCertificate => ("正在等待机构证书", "请把申请或证书请求交给注册方，并应用其答复。"),
        GenesisHashDiffers => (
            "创世哈希与其他机构不一致",
            "请与其他机构逐项比对 `spec.genesis` 和联盟的 `spec.chainId`。",
        ),
        GenesisUnconfirmed => (
            "其他机构尚未确认创世配置",
            "请让相关机构应用相同的群组清单，或核对哈希后写入 `spec.genesis.hash`。",
        ),
        GenesisRecordDiffers => (
            "清单与已记录的创世配置不一致",
            "已记录的创世配置仍然有效。请让 `spec.genesis` 与之一致。",
        ),
        CheckpointDisputed => (
            "各节点的检查点不一致",
            "请向可信的成员索取检查点，并写入群组的 `spec.local.checkpoint`。",
        ),
        DisruptionBlocked => ("重启正在等待", "现在重启会危及群组。请按详细信息处理。"),
        UpgradeStopped => ("升级已停止", "请退回之前的镜像，或再次尝试新镜像。"),
        NotRunning => ("节点未运行", "请检查其 Pod 的状态和事件。"),
        NotInSync => ("节点尚未同步", "落后的节点会自行追赶。请恢复未连接的成员。"),
        ChainDiffers | PermissionDiffers => (
            "链上状态与清单不一致",
            "请补上本方缺少的投票，或等待其他机构投票；过时或超前的变更序号须予以修正。",
        ),
        RecoveryMissing => (
            "清单中缺少群组的恢复文档",
            "请把 `recover GROUP --recorded` 的输出写入群组的 `spec.recovery`。",
        ),
        RevocationWaits => (
            "吊销正在等待",
            "请让群组投票移出该共识节点；`spec.forceRevocations` 会立即将其断开。",
        ),
        RevocationForced => (
            "吊销已强制执行",
            "请让群组投票移出该共识节点；删除 `spec.forceRevocations` 可恢复其连接。",
        ),
        RevocationUnconfirmed => (
            "有节点尚未确认吊销",
            "请等待两分钟，让节点的文件得到更新；如果节点仍未确认，请查看其日志，或用 `spec.suspend` 将其停止。",
        ),
        RolloverWaits => (
            "链证书的轮换正在等待",
            "请恢复详细信息中指出的节点，或让其机构信任新的链证书。",
        ),
        NotObserved => ("状态未知", "请确认有控制器在监视此命名空间，并且能访问其中的 Pod。"),
        SealersShareMachine => (
            "多个共识节点位于同一台机器",
            "这台机器一旦故障，群组可能停止。请增加机器，或设置 `spec.template.sealersApart`。",
        ),
        SealersShareStore => ("过多共识节点共用一台数据库服务器", "请为各共识节点配备独立的服务器。"),
        NoFaultTolerated => (
            "无法容忍任何故障",
            "如果群组须在一个共识节点停止时继续运行，请增加共识节点。",
        ),
        SealersDown => ("有共识节点离线", "请恢复离线的共识节点，或联系其所属机构。"),
        NotRunHere => (
            "本命名空间没有节点运行该群组",
            "如果自有节点是其成员，请在 `spec.agreed.members` 中声明其角色。",
        ),
        NoQuorum => (
            "在线的共识节点不足，无法出块",
            "请让详细信息中指出的共识节点恢复同步；如果已永久丢失，请使用 `recover` 命令。",
        ),
        ConsensusStalled => (
            "交易在等待，但没有出块",
            "请各机构分别运行 `doctor`：可能有共识节点没有投票，或链路过慢。",
        ),
        SnapshotNotLoaded => ("快照尚未加载", "需要由一家机构运行 `state load` 加载快照。"),
        Forked => (
            "群组已分叉",
            "请停止客户端，联系其他机构，并按 `docs/guides/quorum-recovery.md` 处理。在此之前，不要移除任何节点或存储卷。",
        ),
        WellKnownKey => ("使用了公开已知的密钥", "请只把该群组用于测试，或转走其中的资产。"),
        Joining => ("节点正在加入群组", "请让委员会投票将其加入，之后它会自行同步。"),
        VotedOut => (
            "节点已被投票移出群组",
            "如果这是各方商定的结果，请把其角色设为 `Free`；否则请询问其他机构。",
        ),
        GroupUndeclared => ("节点运行着没有清单的群组", "请重新应用该群组的清单。"),
        Halted => (
            "群组已在节点上中止",
            "磁盘写满时，请调大 `spec.storage.size`，群组会自行恢复。其他情况请排除原因后重启节点；删除存储卷之前，请先阅读 `docs/guides/disaster-recovery.md`。",
        ),
        Moving => (
            "账本正在迁移",
            "请等待，并在迁移完成前保留存储卷、数据库和 `spec.storage.connection`。",
        ),
        TakingOver => ("正在从数据库复制最新状态", "请等待：重建 Pod 会使复制从头开始。"),
        StoreUnavailable => (
            "数据库服务器不可用",
            "请恢复数据库服务器、释放其空间，或修正 Secret 中的地址；节点会自行恢复。",
        ),
        StoreRefused => ("无法使用数据库服务器", "请按详细信息修正 Secret 或服务器的设置。"),
        Fenced => (
            "另一个进程已接管其数据库",
            "请找到另一个使用相同密钥和数据库的进程，并停止两者之一。",
        ),
        BackupPending => ("尚无账本备份", "请等待首次备份完成。"),
        BackupFailed | BackupOverdue => ("账本没有按时备份", "请排除原因，然后运行 `backup now`。"),
        RestoreFailed => (
            "无法从备份恢复账本",
            "请修正 `spec.backup`、其 Secret 或备份目标；节点会自动重试。",
        ),
        NotDeployed => (
            "合约尚未部署",
            "请运行 `bridge deploy`，并把输出的地址写入 `spec.contracts`。",
        ),
        AwaitingAccount => ("缺少某个签名方的账户", "请向该机构索取其账户，并写入 `spec.signers`。"),
        NotPermitted => (
            "群组的权限不允许跨链桥工作",
            "请让委员会把详细信息中的条目加入群组的 `spec.agreed.permissions`。",
        ),
        Deficit => (
            "锁定的代币不足以覆盖映射代币",
            "请立即联系其他机构，并按 `docs/reference/alerts.md` 处理。",
        ),
        Unreconciled => (
            "两条链需要对账",
            "请与其他机构比对两条链，然后请所有者签署 `bridge propose resume`。",
        ),
        UnsafeGroup => (
            "单个机构即可控制跨链桥所在的群组",
            "请投票调整共识节点和席位，直到没有机构能独自使群组分叉或决定投票。",
        ),
        WrongContracts => (
            "合约不属于此跨链桥",
            "请把 `spec.contracts` 和 `spec.token` 与部署时的输出进行比对。",
        ),
        WrongEndpoints => ("端点配置有误", "请修正端点的 Secret 或 `spec.foreign.chainId`。"),
        EndpointsFail => ("端点出现故障", "请恢复这些端点，或在 Secret 中更换它们。"),
        NotASigner => (
            "合约中没有列出此代理",
            "请让各机构声明相同的 `spec.signers`，并请所有者签署 `bridge propose change`。",
        ),
        NoGas => ("代理无法支付 Gas 费用", "请向详细信息中的账户转入外部链的原生币。"),
        TransfersStuck => ("转账迟迟未能完成", "请按详细信息处理；`bridge status` 会列出这些转账。"),
        FalseSignature => (
            "有签名方发布了虚假签名",
            "请询问该机构；如果其密钥已被盗，请更换该密钥。",
        ),
        ImageCannotBePulled => ("无法拉取镜像", "请修正 `spec.image`，或推送该镜像。"),
        VolumeCannotBind => (
            "存储卷无法绑定",
            "请检查存储卷声明的事件、其存储类，以及存储卷所在的机器。",
        ),
        VolumeDeleted => (
            "存储卷正在被删除",
            "请把存储卷的回收策略设为 `Retain`，再按 `docs/guides/disaster-recovery.md` 处理。",
        ),
        PodRefused => ("Pod 被拒绝创建", "配额或准入策略拒绝了该 Pod。请按详细信息处理。"),
        PodCannotStart => ("Pod 无法启动", "请修复详细信息中指出的存储卷、Secret 或网络。"),
        ContainerCrashes => ("容器反复崩溃", "其 Pod 的日志中记录了原因。"),
        Unschedulable => (
            "没有机器可以运行该 Pod",
            "请增加机器、腾出资源，或降低 `spec.resources` 中的请求。",
        ),
        NameTaken => ("名称已被其他对象占用", "请删除另一个对象，或为此对象改用其他名称。"),
        ApplyRefused => ("写入被集群拒绝", "请修正详细信息中指出的字段，或拒绝它的策略。"),
        Done | NotStalled | CertificatesCurrent | Suspended | InSync | FaultsTolerated | BackedUp => {
            ("状态正常", "无需操作。")
        }
    }
}
