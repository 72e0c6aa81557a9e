//! The cause and the remedy of each kind of finding, in Chinese. Text between backticks is code.

use althing_cli::doctor::Symptom;

use super::reasons;

pub(super) fn in_chinese(symptom: &Symptom) -> &'static str {
    use Symptom::*;
    match symptom {
        NotRunning => "节点已退出或未能启动。请先排除其日志或 Pod 状态中指出的原因，再启动节点；密钥和数据都会保留。",
        PortTaken { .. } => "另一个进程占用了该端口。请停止那个进程，或在节点清单中改用空闲端口。",
        Silent { .. } => "节点可能仍在打开数据。如果一直如此，请重启该节点。",
        RefusesClients { .. } => "可能有程序占满了节点的连接。请找到并停止该程序；在此期间，群组照常运行。",
        NotReady => "请先处理其群组的问题。正在追赶的节点，其块高应持续增长；如果原因一直不变，请按详细信息处理。",
        ReloadFailed => "节点仍在使用之前的证书、名单或对端。请修正日志中 `reload_failed` 告警指出的文件。",
        ClockSkew => "时钟相差超过 15 秒时，节点之间会拒绝彼此的区块。请校准该机器的时钟并检查时间服务；节点无需重启。",
        NoPeers => {
            "所有对端都没有应答，或拒绝了此节点。请查看其他节点的问题；对于外部节点，请核对清单中的地址，并确认其端口可达。"
        }
        RefusedPeers { .. } => "拒绝的原因见详细信息。常见原因是证书过期、被吊销或属于另一条链。请联系对端所属的机构。",
        RefusedByPeer => "如果这条日志是最近的，请让该地址所属的机构运行 `doctor`，它会说明拒绝的原因。",
        NoQuorum { .. } => {
            "请恢复详细信息中列出的共识节点。如果永久丢失的节点过多，委员会可以用 `recover` 命令以其余节点恢复群组。"
        }
        SealersDown { .. } => "请联系这些节点所属的机构，并检查双方之间的地址和防火墙。",
        NoSpareSealer => "任何一个共识节点停止，群组就会停止出块。如果不能接受，请增加共识节点。",
        GovernanceAccountHasCode { .. } => {
            "如果这不是密钥持有者所为，则有他人使用过该密钥，或在群组的初始状态中放入了代码。请由委员会投票，将席位和权限转移到新的治理账户。"
        }
        PowerConcentrated { .. } => {
            "单个机构即可独自出块、使群组分叉或决定投票。请让各机构拥有相同数量的共识节点和相同权重的席位；也可以在 `spec.local.acceptedPowers` 中明确接受现状。"
        }
        ConsensusStalled => {
            "共识节点之间可能无法互通，或链路过慢。请让其他机构运行 `doctor`，并检查各方之间的地址和防火墙。"
        }
        SnapshotNotLoaded => "创世配置指定了一份快照。需要由一家机构运行 `state load` 加载该文件。",
        Forked { .. } => {
            "同一块高上有两个不同的区块获得了认证。请停止客户端，联系其他机构，并按 `docs/guides/quorum-recovery.md` 处理。在此之前，不要移除任何节点或数据。"
        }
        Halted => {
            "请排除详细信息或日志中指出的原因；如果群组没有自行恢复，再重启节点。除非确认数据已损坏，否则不要移动数据。"
        }
        FaultyTransaction { .. } => {
            "节点已排除该交易，群组继续出块。请附上节点日志和该交易报告此缺陷，并安装修复后的版本。如果发送方持续发送此类交易，请冻结其账户或收回其发送权限。"
        }
        GroupStopped => {
            "管理员在此节点上停止或移除了该群组，重新应用清单不会撤销此操作。请运行 `startGroup`；已移除的群组须先运行 `recoverGroup`。"
        }
        Joining | Rejoining => "它还不是共识节点或观察节点，因此收不到新区块。请让委员会投票将其加入。",
        Removed => {
            "它已收不到新区块。如果这是各方商定的结果，请在 `spec.agreed.members` 中把其角色设为 `Free`；否则请询问其他机构。"
        }
        Undeclared { .. } => {
            "滚动重启不会保护未声明群组的法定人数。请在清单中补上该群组及其成员；不要直接在共识节点上停止群组。"
        }
        MemberLacksGroup => {
            "节点已被投票加入，但缺少创世文件，或群组已在其上停止。请启动群组、在 `spec.agreed.members` 中声明该节点，或投票将其移出。"
        }
        RecoveryRefused => "请向其他机构确认群组使用了哪份恢复文档，并将其写入群组的 `spec.recovery`。",
        BlockTimeAhead { .. } => {
            "出块时共识节点的时钟偏快，或本机时钟偏慢。请校准时钟。出块不受影响，但区块时间不会回退。"
        }
        GenesisDiffers { .. } => {
            "创世配置不可更改，节点仍以区块 0 为准。请恢复该文件；不同的创世配置意味着一个新群组。"
        }
        GenesisDiffered => {
            "文件现已恢复正确，告警会保留到节点下次启动。如果重启后告警仍在，说明节点在该编号下保存的是另一个账本。"
        }
        ManifestRefused | PartlyApplied => "请按详细信息修正清单，然后重新应用。",
        ManifestsUnreadable => "请修正清单文件，或指定其新位置。在此之前，等待您投票的变更可能不会显示。",
        WellKnownKey => "任何人都能使用这些账户。请只把该群组用于测试，或转走其中的资产。",
        RecoveryMissing => "请把 `recover GROUP --recorded` 的输出写入群组的 `spec.recovery`，然后重新应用。",
        PermissionNotInForce => "请修正该条目，或争取所缺的投票，然后重新应用。",
        ReadOnly | FolderUnwritable => "节点无法写入数据。请检查磁盘及其挂载方式，恢复可写后重启节点。",
        FolderForbidden => "请把该目录的所有权和读写权限交还给运行节点的用户。",
        DiskFull | DiskFilling => "请释放磁盘空间。因磁盘写满而中止的群组会自行恢复。",
        VolumeFilling => "请调大节点的 `spec.storage.size`。",
        DiskRunsOut => "请扩大磁盘，或通过 `spec.settings` 中的 `retention.days` 只保留较新的区块。",
        KeyUnavailable => "请按详细信息修正 `spec.encryption`、其引用的 Secret 或密钥服务；之后群组会自行启动。",
        CannotSign => "请按详细信息修复签名服务或硬件安全模块。节点会自动恢复签名。",
        KeyUntested => "测试密钥需要签名服务正在运行，并且需要读取该密钥的 Secret 和进行端口转发的权限。",
        KeyAtRisk => "请按详细信息修正 `spec.encryption`、其引用的 Secret 或密钥服务。在此之前不要重启节点。",
        BackupFailed => "请排除详细信息中的原因。节点会自动重试，也可以运行 `backup now` 立即备份。",
        CheckpointOutdated => {
            "已退出的共识节点仍持有密钥，可能向丢失账本的节点提供伪造的链。请让节点完成同步，以取得新的检查点。"
        }
        OldStatesMissing => {
            "较早区块上的调用、余额查询和跟踪会失败。请恢复拥有历史状态的成员，或趁区块齐全时添加归档节点。"
        }
        NoArchiveNode => "请恢复归档节点，或在仍有全部状态的成员上设置 `spec.settings` 中的 `storage.archive`。",
        ArchiveIncomplete => {
            "该设置不会重建已有的账本。请先确认其他成员拥有全部区块，再给此节点一个空账本，让它重新执行。"
        }
        StoreUnavailable => {
            "请恢复数据库服务器、释放其空间，或修正 Secret 中的地址；群组会自行恢复。请保留节点的数据。"
        }
        StoreRefused => "请按详细信息修正 Secret 或数据库服务器的设置，并保留节点的数据。",
        StoreSlow => "每次投票和出块都要等待数据库。请检查其磁盘、备库和网络链路。",
        Fenced => "请找到另一个使用相同密钥和数据库的进程，并永久停止两者之一。",
        TakingOver => "请等待：复制完成后群组会自行启动。",
        MovingIn | MovingOut => "请等待，并在迁移完成前保留节点的数据、数据库和 `spec.storage.connection`。",
        SealersShareStore { .. } => "这台服务器一旦故障，群组就会失去法定人数。请为各共识节点配备独立的服务器。",
        BridgeNotDeployed => "请运行 `bridge deploy`，并把输出的地址写入 `spec.contracts`。",
        Agent {
            cause: althing_bridge_types::Cause::SettingsDiffer,
        } => "如果各机构同意，请让所有者签署详细信息中的提案。",
        AgentDown => "请启动该代理。它运行后会从链上读取错过的全部内容。",
        Agent { cause } => reasons::in_chinese((*cause).into()).1,
        FileUnreadable | NoCertificate => "重新应用清单会再次写入证书。如果密钥也已丢失，请从备份中恢复。",
        CertificateExpired { .. } | CertificateExpiresSoon { .. } => {
            "重新应用清单会续签本地签发的证书；由别处签发的机构证书须在那里重新签发。"
        }
        CertificateNotYetValid { .. } => "请校准本机或签发方机器的时钟。",
        ForeignChain => "请换上由本链签发的证书，或换上正确的链证书。",
        KeyUnreadable | KeyMismatch => "请恢复同一节点的密钥和证书；重新应用清单会再次写入两者。",
        ForeignKey => "请恢复节点自己的密钥。新密钥意味着新节点，须重新加入群组。",
        NamespaceUnprotected => "请用以下命令为命名空间加上保护标签。",
        KeysUnprotected => "命名空间一旦丢失，清单只能重建出使用新密钥的空链。请为联盟添加 `spec.backup`。",
        NoOperator | OperatorUnknown => "没有控制器时，任何故障都不会被修复，状态也不会更新。请检查控制器的 Pod。",
        OperatorRefuses => {
            "控制器无法解析此命名空间中的某个对象，详见详细信息。请更正其中指出的字段，控制器随后会自动恢复工作。也可以删除该对象，但切勿删除含有密钥的 Secret、创世 ConfigMap 或 *.accepted 记录。"
        }
        Unexamined => "目前无法询问该节点。请稍后再试。",
        Condition {
            reason: Some(reason), ..
        } => reasons::in_chinese(*reason).1,
        Condition { reason: None, .. } => "请确认有控制器在监视此命名空间。",
    }
}
