//! The catalogue of problems: every [`Reason`], with its severity, its headline and its remedy in English and Chinese.
//!
//! Conditions, `status`, `doctor` and the web console take their words from here, and `docs/reference/problems.md` is
//! generated from it. A headline follows the name of its subject, as in "node-0: it is not running". In an English
//! remedy, `{program}`, `{apply}` and `{secrets}` stand for the platform's words. In Chinese, text between backticks is
//! code.

use super::reason::catalogue;

catalogue! {
    // Healthy states and work in progress

    Done: Fine, Plan {
        headline: "there is nothing left to do", "已完成";
        remedy: "no action is needed",
            "无需操作。";
    }
    NotStalled: Fine, Plan {
        headline: "nothing is in the way", "没有阻碍";
        remedy: "no action is needed",
            "无需操作。";
    }
    CertificatesCurrent: Fine, Plan {
        headline: "all certificates are valid", "所有证书均有效";
        remedy: "no action is needed",
            "无需操作。";
    }
    InSync: Fine, Plan {
        headline: "it is in sync", "已同步";
        remedy: "no action is needed",
            "无需操作。";
    }
    FaultsTolerated: Fine, Plan {
        headline: "it can lose a sealer and keep making blocks", "失去一个共识节点后仍可出块";
        remedy: "no action is needed",
            "无需操作。";
    }
    BackedUp: Fine, Plan {
        headline: "the backups are up to date", "备份是最新的";
        remedy: "no action is needed",
            "无需操作。";
    }
    Suspended: Fine, Plan {
        headline: "it is stopped on request, and its data are kept", "已按要求停止，数据均已保留";
        remedy: "no action is needed",
            "无需操作。";
    }
    Progressing: Fine, Passing {
        headline: "a change is being applied", "正在应用变更";
        remedy: "wait; no action is needed",
            "请等待，无需操作。";
    }
    NotObserved: Warning, Passing {
        headline: "its state is not known", "状态未知";
        remedy: "check that an operator watches this namespace and can reach its pods",
            "请确认控制器或监督进程正在运行，并且能访问节点。";
        on_a_machine: "wait for its nodes to answer, or see the problems of those nodes";
    }

    // Manifests

    InvalidSpec: Problem, Plan {
        headline: "its manifest is refused", "清单被拒绝";
        remedy: "correct the field that the message names, and apply the manifest again; if the field cannot be changed \
            and the object is new, delete the object first",
            "请修正详细信息中指出的字段，然后重新应用。";
        on_a_machine: "correct the field that the message names, then run althing up";
    }
    PartlyApplied: Warning, Plan {
        headline: "a part of its manifest is not in effect", "未完全按清单运行";
        remedy: "follow the advice above; the rest of the manifest is in effect meanwhile",
            "请按详细信息采取措施，或排除其中指出的原因。";
    }
    ReferenceMissing: Warning, Plan {
        headline: "its manifest refers to something that does not exist", "引用的对象不存在";
        remedy: "add the missing object or correct its name, then run {apply}",
            "请应用所引用的对象，或修正其名称。";
    }
    DependencyNotReady: Warning, Plan {
        headline: "it waits for another object", "依赖的对象尚未就绪";
        remedy: "wait, or act on the finding about the object that is named above",
            "请先让详细信息中指出的对象就绪。";
    }
    PartnerDataRefused: Warning, Plan {
        headline: "the data that a partner has sent cannot be used", "合作机构发来的数据无法使用";
        remedy: "ask the agency that is named above to correct its data or to renew its certificate; your manifests need no change",
            "请联系详细信息中指出的机构，请其修正数据或续期证书。您的清单无需修改。";
    }
    ManifestsUnreadable: Warning, Platform {
        headline: "the manifest files cannot be read", "无法读取清单";
        remedy: "correct the files, or name their new location with althing up -f DIR; until then, changes that wait for \
            your vote may not be shown",
            "请修正清单文件，或指定其新位置。在此之前，等待您投票的变更可能不会显示。";
    }

    // Keys and certificates

    KeyMissing: Problem, Plan {
        headline: "one of its private keys is missing", "私钥丢失";
        remedy: "restore the Secret with the original key from a backup",
            "请从备份中恢复原密钥。";
        on_a_machine: "restore the original key with althing machine restore --identity backup.key, where backup.key is the private key \
            that decrypts your backups; if the key's file is damaged, move it away first \
            (docs/guides/one-machine.md)";
    }
    KeyUnreadable: Problem, Plan {
        headline: "the key cannot be read", "无法读取密钥";
        remedy: "correct the Secret as the message says; if the lost key is that of applications, administrators or a \
            channel, delete the Secret, then restore it or let the operator generate a new key",
            "请按详细信息修正该密钥，或从备份中恢复。";
        on_a_machine: "restore the original key with althing machine restore --identity backup.key, where backup.key is the private key \
            that decrypts your backups; if the key's file is damaged, move it away first \
            (docs/guides/one-machine.md)";
    }
    KeyMismatch: Problem, Plan {
        headline: "the key is not the expected one", "密钥与记录不符";
        remedy: "for a partner's key, do what the message says; for your own, restore the Secret with the original key from a backup",
            "若是合作方的密钥，请按消息中的说明处理；若是本方的密钥，请从备份中恢复原密钥。新密钥意味着新节点，须重新加入群组。";
        on_a_machine: "for a partner's key, do what the message says; for your own, restore the original key from a backup. With a \
            new key it is a new node, which must be voted into its groups";
    }
    SignerUnavailable: Problem, Reports {
        headline: "a key in the HSM cannot sign", "硬件安全模块中的密钥无法签名";
        remedy: "repair the signer or the HSM, or correct spec.hsm or its Secret, as the message says \
            (docs/guides/hsm.md); nodes then sign again by themselves",
            "请按详细信息修复签名服务或硬件安全模块。节点会自动恢复签名。";
    }
    KeyUntested: Warning, Platform {
        headline: "a key in the HSM could not be tested", "无法测试硬件安全模块中的密钥";
        remedy: "testing a key needs a running signer, and the rights to read the key's Secret and to port-forward",
            "测试密钥需要签名服务正在运行，并且需要读取该密钥的 Secret 和进行端口转发的权限。";
        on_a_machine: "start the signer with althing up";
    }
    WellKnownKey: Warning, Plan {
        headline: "anybody can sign for some of its accounts, because their keys are public", "使用了公开已知的密钥";
        remedy: "use the group for tests only, or move the coins; a committee, if it has one, can freeze the accounts",
            "任何人都能使用这些账户。请只把该群组用于测试，或转走其中的资产。";
    }
    FileUnreadable: Problem, Platform {
        headline: "the file cannot be read", "无法读取文件";
        remedy: "althing up writes the certificates again, and copies the key from the folder identities in the state \
            directory; if the key is missing there too, restore it from a backup",
            "重新应用清单会再次写入证书。如果密钥也已丢失，请从备份中恢复。";
    }
    CertificateInvalid: Problem, Plan {
        headline: "a certificate cannot be used", "证书无效";
        remedy: "correct the certificate that the message names",
            "请修正详细信息中指出的证书。";
    }
    CertificateExpired: Problem, Plan {
        headline: "a certificate has expired", "证书已过期";
        remedy: "solve the problem of the certificate's issuer, and it is then renewed automatically; a certificate that \
            was issued elsewhere must be renewed there",
            "请让签发方恢复就绪，证书随后会自动续签；由别处签发的证书须在那里重新签发。";
    }
    CertificateExpiresSoon: Warning, Platform {
        headline: "a certificate expires soon", "证书即将到期";
        remedy: "it should have been renewed when a third of its lifetime was left; run althing up, which renews it or \
            says what is missing",
            "证书本应已续签。请重新应用清单，它会续签证书或指出缺少的条件。";
    }
    BoughtElsewhere: Problem, Plan {
        headline: "the chain certificate expires soon, and is not renewed automatically",
            "链证书即将到期，且不会自动续签";
        remedy: "have the next chain certificate issued (docs/guides/keys.md)",
            "请按 `docs/guides/keys.md` 及时签发下一张链证书。";
    }
    AwaitingCertificate: Warning, Plan {
        headline: "it waits for its certificate from the registrar", "正在等待机构证书";
        remedy: "if you ran `join`, send its application file to the inviting agency, then run `accept` on the welcome \
            file that you get back; otherwise give status.certificateSigningRequest of the agency to the registrar, \
            and put the signed certificate into spec.certificate",
            "请把申请或证书请求交给注册方，并应用其答复。";
    }
    AttestationInvalid: Problem, Plan {
        headline: "its agency's signature over it is not valid", "机构的签名无效";
        remedy: "get a new bundle directly from that agency, and import it",
            "请直接向该机构重新索取其导出的文件。";
    }
    AttestationMissing: Problem, Plan {
        headline: "its agency has not signed it", "缺少机构的签名";
        remedy: "get a new bundle directly from that agency, and import it",
            "请直接向该机构重新索取其导出的文件。";
    }
    RolloverWaits: Warning, Plan {
        headline: "the replacement of the chain certificate waits for some nodes", "链证书的轮换正在等待";
        remedy: "bring the named nodes back, or have their agencies trust the certificates in the registrar's \
            status.trusted; to continue the rollover without an agency, list it in spec.trust.waivers",
            "请恢复详细信息中指出的节点，或让其机构信任新的链证书。";
    }
    RevocationWaits: Warning, Plan {
        headline: "a revocation waits, because it would disconnect a sealer", "吊销正在等待";
        remedy: "have the committee vote the revoked sealer out through spec.agreed.members of the Group, or set \
            spec.forceRevocations to disconnect it at once, at the cost that the message states",
            "请让群组投票移出该共识节点；`spec.forceRevocations` 会立即将其断开。";
    }
    RevocationForced: Warning, Plan {
        headline: "a revoked sealer is disconnected, but is still a member", "吊销已强制执行";
        remedy: "have the committee vote the revoked sealer out through spec.agreed.members of the Group, or remove \
            spec.forceRevocations to reconnect it",
            "请让群组投票移出该共识节点；删除 `spec.forceRevocations` 可恢复其连接。";
    }
    RevocationUnconfirmed: Warning, Plan {
        headline: "a node may still accept a revoked key or token", "有节点尚未确认吊销";
        remedy: "wait two minutes for the kubelet to update the named nodes' files; if a node still has not confirmed, \
            read its log, or stop it with spec.suspend",
            "请等待两分钟，让节点的文件得到更新；如果节点仍未确认，请查看其日志，或用 `spec.suspend` 将其停止。";
        on_a_machine: "wait a few seconds; if a node still has not confirmed, read its log with althing logs, or stop it";
    }

    // Genesis and changes on the chain

    GenesisHashDiffers: Problem, Plan {
        headline: "its genesis differs from that of the other members", "创世哈希与其他机构不一致";
        remedy: "have all founders accept the newest welcome, or compare spec.genesis and the Consortium's spec.chainId with those of the other agencies, field by field",
            "请让所有创始机构接受最新的欢迎文件，或与其他机构逐项比对 `spec.genesis` 和联盟的 `spec.chainId`。";
    }
    GenesisUnconfirmed: Warning, Plan {
        headline: "the other members have not confirmed its genesis yet", "其他机构尚未确认创世配置";
        remedy: "ask the agencies that are named above to run accept, to accept the offer in their approvals, or to apply the same Group manifest; the registrar can drop an invited founder with admit --without, and open-group --withdraw takes an offer back",
            "请让相关机构运行 `accept`、接受 `approvals` 中的邀请或应用相同的群组清单；注册方可用 `admit --without` 移除受邀的创始机构；`open-group --withdraw` 可撤回邀请。";
    }
    GenesisRecordDiffers: Problem, Plan {
        headline: "its genesis differs from the one with which the group began", "清单与已记录的创世配置不一致";
        remedy: "make spec.genesis match the recorded genesis, which stays in force",
            "已记录的创世配置仍然有效。请让 `spec.genesis` 与之一致。";
    }
    GenesisFileDiffers: Problem, Reports {
        headline: "its genesis file differs from the genesis block", "创世文件与创世区块不一致";
        remedy: "restore the file ({apply} writes the recorded one); the node uses the genesis in its ledger, so the ledger \
            is unaffected. A genesis cannot be changed; for a different one, declare a new group",
            "创世配置不可更改，节点仍以创世区块为准。请恢复该文件并重启节点；不同的创世配置意味着一个新群组。";
    }
    CheckpointDisputed: Problem, Plan {
        headline: "the other members name different blocks as its checkpoint", "各节点的检查点不一致";
        remedy: "ask a member that you trust for its group.N.checkpoint, and put it into spec.local.checkpoint of the \
            Group",
            "请向可信的成员索取检查点，并写入群组的 `spec.local.checkpoint`。";
    }
    ChainDiffers: Warning, Plan {
        headline: "a change in its manifest has not taken effect on the chain", "链上状态与清单不一致";
        remedy: "if the message asks for a change of the manifest, make that change; otherwise cast your vote if it is missing \
            ({program} vote), or wait for the other votes and for whatever else the message names",
            "若提示要求修改清单，请照此修改；否则请补上本方缺少的投票，或等待其他机构投票。";
    }
    PermissionDiffers: Warning, Plan {
        headline: "a permission in its manifest is not in force on the chain", "已声明的权限尚未生效";
        remedy: "if the message asks for a change of the manifest, make that change; otherwise cast your vote if it is missing \
            ({program} vote), or wait for the other votes and for whatever else the message names",
            "若提示要求修改清单，请照此修改；否则请补上本方缺少的投票，或等待其他机构投票。";
    }
    RecoveryMissing: Problem, Plan {
        headline: "its manifest lacks the group's recovery document", "清单中缺少群组的恢复文档";
        remedy: "put the output of {program} recover GROUP --recorded into spec.recovery of the Group, and keep it there",
            "请把 `recover GROUP --recorded` 的输出写入群组的 `spec.recovery`。";
    }
    PowerConcentrated: Warning, Reports {
        headline: "one agency alone has too much power over the group", "单个机构的控制力过大";
        remedy: "give each agency the same number of sealers and a seat of the same weight, or accept the powers in \
            spec.local.acceptedPowers (docs/concepts/trust.md)",
            "请让各机构拥有相同数量的共识节点和相同权重的席位；也可以在 `spec.local.acceptedPowers` 中明确接受现状。";
    }
    GovernanceAccountHasCode: Warning, Reports {
        headline: "a governance account has code", "治理账户带有代码";
        remedy: "have the committee move the seat and the permissions to a new governance account",
            "如果这不是密钥持有者所为，则有他人使用过该密钥，或在群组的初始状态中放入了代码。请由委员会投票，将席位和权限转移到新的治理账户。";
    }

    // Groups

    NoQuorum: Problem, Reports {
        headline: "it cannot make blocks, because too few sealers are live", "在线的共识节点不足，无法出块";
        remedy: "bring the named sealers back in sync; if they are lost for good, run {program} recover. If they abstain \
            because their disks are new, add --restored. A new group in a restored namespace needs {program} \
            namespace start-group instead (docs/guides/disaster-recovery.md)",
            "请恢复详细信息中列出的共识节点。如果永久丢失的节点过多，委员会可以用 `recover` 命令以其余节点恢复群组。";
        on_a_machine: "start the sealers that are named above, or ask their companies to. If they are lost for good, run althing \
            recover (docs/guides/quorum-recovery.md)";
    }
    ConsensusStalled: Problem, Reports {
        headline: "it makes no blocks, although transactions have waited for half a minute",
            "交易已等待半分钟，仍未出块";
        remedy: "ask the other agencies to run doctor too: a sealer that is connected does not vote, or the network links \
            are too slow",
            "共识节点之间可能无法互通，或链路过慢。请让其他机构运行 `doctor`，并检查各方之间的地址和防火墙。";
    }
    Forked: Problem, Reports {
        headline: "the group has forked", "群组已分叉";
        remedy: "stop the clients, call the other agencies and follow docs/guides/quorum-recovery.md; until then, remove \
            no node and no data, because the nodes of the other branch may be honest",
            "同一块高上有两个不同的区块获得了认证。请停止客户端，联系其他机构，并按 `docs/guides/quorum-recovery.md` 处理。在此之前，不要移除任何节点或数据。";
    }
    SnapshotNotLoaded: Problem, Reports {
        headline: "it serves no client until its snapshot is loaded", "快照加载完成之前，不为客户端提供服务";
        remedy: "have one agency run {program} state load FILE --group NAME, or copy the file to snapshots/HASH in its \
            backup target (docs/guides/import-state.md)",
            "创世配置指定了一份快照。需要由一家机构运行 `state load` 加载该文件。";
    }
    SealersDown: Warning, Reports {
        headline: "some of its sealers are down", "有共识节点离线";
        remedy: "bring back the sealers that are down, or call their agencies, and check the addresses and firewalls \
            between you",
            "请恢复离线的共识节点，或联系其所属机构，并检查双方之间的地址和防火墙。";
    }
    SlowSealer: Warning, Reports {
        headline: "one of its sealers delays blocks", "有共识节点出块缓慢";
        remedy: "ask the agency of that sealer to check its setting min_block_generation_time, its machine's load, its disk and \
            its network links",
            "请该共识节点所属的机构检查 `min_block_generation_time` 设置，以及机器的负载、磁盘和网络链路。";
    }
    LinkStopped: Warning, Reports {
        headline: "a link to another group has stopped", "与其他群组的链接已停止";
        remedy: "find the cause with the peer's members, get a new offer from them, and vote for it with {program} link open \
            (docs/guides/links.md)",
            "请与对方群组的成员查明原因，向其索取新的链接凭据，并通过 `link open` 投票。";
    }
    LinkNotRelayed: Warning, Reports {
        headline: "one of its links does not move", "有链接长时间没有进展";
        remedy: "declare a relayer in spec.local.relayers, or read its output to see why it waits (docs/guides/links.md)",
            "请在 `spec.local.relayers` 中声明中继程序，或查看其输出以了解等待的原因。";
    }
    OtherBranch: Warning, Reports {
        headline: "its members have different blocks", "成员之间的区块不一致";
        remedy: "a recovery has abandoned one of the two branches. Stop the clients of both, and ask that agency which \
            transactions its blocks hold before anybody deletes a ledger (docs/guides/quorum-recovery.md)",
            "一次恢复放弃了其中一个分支。请停止双方的客户端，并在删除任何账本之前，向该机构确认其区块中有哪些交易。";
    }
    NoFaultTolerated: Warning, Reports {
        headline: "it stops if any one sealer fails", "无法容忍任何故障";
        remedy: "add sealers if the group must continue while one is down; to accept that it does not, set spec.local.pauseForRestarts",
            "任何一个共识节点停止，群组就会停止出块。如果不能接受，请增加共识节点；如果可以接受，请设置 `spec.local.pauseForRestarts`。";
    }
    SealersShareMachine: Warning, Plan {
        headline: "it stops if one machine fails", "多个共识节点位于同一台机器";
        remedy: "add machines, or set spec.template.sealersApart",
            "这台机器一旦故障，群组可能停止。请增加机器，或设置 `spec.template.sealersApart`。";
    }
    SealersShareStore: Warning, Reports {
        headline: "it stops if one database server fails", "过多共识节点共用一台数据库服务器";
        remedy: "give the sealers servers of their own (docs/guides/databases.md)",
            "这台服务器一旦故障，群组就会失去法定人数。请为各共识节点配备独立的服务器。";
    }
    NotRunHere: Warning, Plan {
        headline: "none of your nodes runs it", "本方没有节点运行该群组";
        remedy: "if one of your nodes is a member, list it with its role in spec.agreed.members; otherwise ask a member \
            agency about the group's state",
            "如果自有节点是其成员，请在 `spec.agreed.members` 中声明其角色。";
    }
    GroupUndeclared: Warning, Plan {
        headline: "a node runs a group that the manifests do not give it", "节点运行着清单中未声明的群组";
        remedy: "apply the group's manifest again; to stop running the group in this namespace instead, annotate the \
            ConfigMap GROUP-genesis with althing.dev/ended=true",
            "滚动重启不会保护未声明群组的法定人数。请在清单中补上该群组及其成员；不要直接在共识节点上停止群组。";
        on_a_machine: "add the group's manifest again, and run althing up";
    }

    // A node in a group

    Joining: Warning, Reports {
        headline: "the node is not a member of the group yet", "节点正在加入群组";
        remedy: "have the committee vote it in: {program} approvals lists the open votes",
            "它还不是共识节点或观察节点，因此收不到新区块。请让委员会投票将其加入。";
    }
    VotedOut: Warning, Plan {
        headline: "the node was removed from the group", "节点已被移出群组";
        remedy: "if that was agreed, give it the role Free in spec.agreed.members and run {apply}; otherwise ask the \
            other agencies, because only their votes can make it a member again (docs/guides/members.md)",
            "如果这是各方商定的结果，请在 `spec.agreed.members` 中把其角色设为 `Free`；否则请询问其他机构。";
    }
    MemberLacksGroup: Problem, Reports {
        headline: "the node is a member of the group, and does not run it", "节点是群组成员，但未运行该群组";
        remedy: "name the node in spec.agreed.members of the Group and run {apply}, or vote it out",
            "节点已被投票加入，但缺少创世文件，或群组已在其上停止。请启动群组、在 `spec.agreed.members` 中声明该节点，或投票将其移出。";
    }
    PartialMember: Warning, Reports {
        headline: "an agency is half in and half out of the group", "某机构只部分加入或部分退出了群组";
        remedy: "complete its removal with {program} expel, or give it the missing permission in spec.agreed.permissions. \
            If this state is intended, list the agency in spec.local.partialMembers of the Group",
            "请用 `expel` 完成对该机构的移除，或在 `spec.agreed.permissions` 中补上缺少的权限。如果这是有意为之，请把该机构列入 Group 的 `spec.local.partialMembers`。";
    }
    RemovalBlocked: Warning, Reports {
        headline: "a sealer that was voted out is still in the group", "已被投票移出的共识节点仍在群组中";
        remedy: "bring the other sealers back, or have the holder of the restart lease return it. The removal then completes by itself",
            "请恢复其他共识节点，或让重启租约的持有者归还租约。之后移除会自动完成。";
    }
    Halted: Problem, Reports {
        headline: "the group has halted on this node", "群组已在此节点上中止";
        remedy: "if the disk is full, make room or raise spec.storage.size, and the group resumes by itself. For any \
            other cause, remove it and restart the node, which keeps the data. If the data are damaged, read \
            docs/guides/disaster-recovery.md before you delete anything",
            "请排除详细信息中指出的原因；如果群组没有自行恢复，再重启节点。除非确认数据已损坏，否则不要移动数据。";
    }
    GroupStopped: Problem, Reports {
        headline: "an administrator has stopped the group on this node", "群组已声明，但未在此节点上运行";
        remedy: "run {program} console startGroup NODE GROUP; a removed group needs recoverGroup first",
            "管理员在此节点上停止或移除了该群组，重新应用清单不会撤销此操作。请运行 `startGroup`；已移除的群组须先运行 `recoverGroup`。";
    }
    RecoveryRefused: Problem, Reports {
        headline: "the node does not follow a recovery of the group", "节点未跟随群组的恢复";
        remedy: "ask the other agencies which recovery document the group resumed with, and put it into spec.recovery of \
            the Group (docs/guides/quorum-recovery.md)",
            "请向其他机构确认群组使用了哪份恢复文档，并将其写入群组的 `spec.recovery`。";
    }
    FaultyTransaction: Warning, Reports {
        headline: "a transaction has triggered a fault in the node's program", "有交易触发了执行故障";
        remedy: "the node has left the transaction out, and the group continues. Report this bug with the node's log and \
            the transaction, and install the release that fixes it. If the sender keeps sending such transactions, \
            freeze its account or take away its permission to send (docs/guides/troubleshooting.md)",
            "节点已排除该交易，群组继续出块。请附上节点日志和该交易报告此缺陷，并安装修复后的版本。如果发送方持续发送此类交易，请冻结其账户或收回其发送权限。";
    }
    BlockTimeAhead: Warning, Reports {
        headline: "the time of the last block is in the future", "最新区块的时间比本机时钟快";
        remedy: "set the clocks. The group keeps making blocks. Until the clocks have reached the last block's time, \
            block.timestamp hardly advances; with Aura, blocks and their time advance at half the rate",
            "出块时共识节点的时钟偏快，或本机时钟偏慢。请校准时钟。出块不受影响，但区块时间不会回退。";
    }
    CheckpointOutdated: Warning, Reports {
        headline: "sealers have left since its checkpoint", "其检查点之后已有共识节点退出";
        remedy: "bring a node of the agency in sync, and the operator writes a new checkpoint within two minutes; remove \
            spec.local.checkpoint if the Group has it (docs/guides/history.md)",
            "已退出的共识节点仍持有密钥，可能向丢失账本的节点提供伪造的链。请让节点完成同步，以取得新的检查点。";
        on_a_machine: "bring the node in sync, or run althing up; remove spec.local.checkpoint if the Group has it \
            (docs/guides/history.md)";
    }
    OldStatesMissing: Warning, Reports {
        headline: "no connected member has all old states", "已连接的成员均没有完整的历史状态";
        remedy: "bring back a member that has them, or add a node with storage.archive in its spec.settings while a \
            member still has all blocks (docs/guides/history.md)",
            "较早区块上的调用、余额查询和跟踪会失败。请恢复拥有历史状态的成员，或趁区块齐全时添加归档节点。";
    }
    NoArchiveNode: Warning, Reports {
        headline: "its last archive node is gone", "已没有可用的归档节点";
        remedy: "bring an archive node back, or set storage.archive in spec.settings of a member that still has all \
            states (docs/guides/history.md)",
            "请恢复归档节点，或在仍有全部状态的成员上设置 `spec.settings` 中的 `storage.archive`。";
    }
    ArchiveIncomplete: Warning, Reports {
        headline: "it is declared as an archive node, but lacks old states", "已声明为归档节点，但缺少历史状态";
        remedy: "check that another member has all blocks, then give this node an empty ledger, so that it executes them \
            (docs/guides/history.md)",
            "该设置不会重建已有的账本。请先确认其他成员拥有全部区块，再给此节点一个空账本，让它重新执行。";
    }

    // Nodes

    NotRunning: Problem, Passing {
        headline: "it is not running", "未运行";
        remedy: "check the status and the events of its pod",
            "节点已退出或未能启动。请先排除其日志或 Pod 状态中指出的原因；密钥和数据都会保留。";
        on_a_machine: "read its log with althing logs; althing up starts it";
    }
    NotInSync: Problem, Passing {
        headline: "it runs, but is not in sync and connected", "正在运行，但尚未同步或连接";
        remedy: "bring back the members that are not connected, or retire this node if it is revoked; a node that is \
            behind catches up by itself; if the node abstains from voting, do what the message says",
            "请先处理其群组的问题。正在追赶的节点，其块高应持续增长；如果原因一直不变，请按详细信息处理。";
    }
    Unresponsive: Problem, Reports {
        headline: "it runs, but does not answer", "正在运行，但没有响应";
        remedy: "the node may still be opening its data; if it still does not answer later, restart it",
            "节点可能仍在打开数据。如果一直如此，请重启该节点。";
    }
    RefusesClients: Problem, Platform {
        headline: "it does not answer clients on this machine", "不响应本机的客户端";
        remedy: "look for a program that uses up the node's client connections, and stop it; the node's groups continue \
            meanwhile",
            "可能有程序占满了节点的连接。请找到并停止该程序；在此期间，群组照常运行。";
    }
    Unexamined: Warning, Platform {
        headline: "it could not be asked, so its peers, clock and disk were not examined", "未检查其对端、时钟和磁盘";
        remedy: "run doctor again when the node can be reached",
            "目前无法询问该节点。请稍后再试。";
    }
    ReloadFailed: Problem, Reports {
        headline: "it could not load its changed files, and goes on with the earlier ones", "修改过的文件未全部生效";
        remedy: "correct the file that the message names; a new key and its certificate may reach a pod two minutes apart",
            "节点仍在使用之前的证书、名单或对端。请修正详细信息中指出的文件。";
        on_a_machine: "correct the file that the message names";
    }
    ClockSkew: Problem, Reports {
        headline: "its clock differs from those of the other nodes", "时钟与其他节点不一致";
        remedy: "set the clock of its machine, and check the machine's time service; the node needs no restart",
            "时钟相差超过 15 秒时，节点之间会拒绝彼此的区块。请校准该机器的时钟并检查时间服务；节点无需重启。";
    }
    NoPeers: Problem, Reports {
        headline: "it is not connected to any other node", "没有已连接的对端";
        remedy: "see the problems of your other nodes; for those of other agencies, check their addresses in the \
            manifests, and that their peer ports can be reached from here",
            "所有对端都没有应答，或拒绝了此节点。请查看其他节点的问题；对于外部节点，请核对清单中的地址，并确认其端口可达。";
    }
    RefusedPeers: Warning, Reports {
        headline: "it has refused connections from other nodes", "拒绝了其他节点的连接";
        remedy: "read the node's log, which names the peer and the cause",
            "拒绝的原因见详细信息。常见原因是证书过期、被吊销或属于另一条链。请联系对端所属的机构。";
    }
    RefusedByPeer: Warning, Reports {
        headline: "another node has refused its connection", "被对端拒绝";
        remedy: "if this was recent, ask the agency of that node to run doctor, which explains the reason",
            "如果这是最近发生的，请让该地址所属的机构运行 `doctor`，它会说明拒绝的原因。";
    }
    DisruptionBlocked: Warning, Plan {
        headline: "a restart has to wait", "重启正在等待";
        remedy: "do what the message says",
            "现在重启会危及群组。请按详细信息处理。";
    }
    UpgradeStopped: Problem, Plan {
        headline: "the upgrade has stopped, because a node crashed with the new version", "升级已停止";
        remedy: "go back to the former image, or try the new one again",
            "请退回之前的版本，或再次尝试新版本。";
        on_a_machine: "put the former althing-node back and run althing up, or try the new one again";
    }

    // Disks, encryption and databases

    DiskFull: Problem, Platform {
        headline: "the disk is full", "磁盘已满";
        remedy: "free space on the disk; a group that has halted because the disk was full then resumes by itself",
            "请释放磁盘空间。因磁盘写满而中止的群组会自行恢复。";
    }
    DiskFilling: Warning, Platform {
        headline: "the disk is almost full", "磁盘将满";
        remedy: "raise spec.storage.size of the Node",
            "请释放磁盘空间，或调大节点的 `spec.storage.size`。";
        on_a_machine: "free space before the node has to stop";
    }
    DiskRunsOut: Warning, Reports {
        headline: "its disk will be full within two weeks", "磁盘将在两周内写满";
        remedy: "raise spec.storage.size of the Node, or set retention.days in spec.settings (docs/guides/history.md)",
            "请扩大磁盘，或通过 `spec.settings` 中的 `retention.days` 只保留较新的区块。";
        on_a_machine: "enlarge the disk, or set retention.days in spec.settings of the Node (docs/guides/history.md)";
    }
    FolderUnwritable: Problem, Platform {
        headline: "the folder cannot be written", "无法写入目录";
        remedy: "check the disk",
            "节点无法写入数据。请检查磁盘、其挂载方式，以及目录的所有者和权限。";
    }
    DataKeyUnavailable: Problem, Reports {
        headline: "it waits for the key that decrypts its data", "正在等待数据密钥";
        remedy: "correct spec.encryption, its Secrets or Vault, as the message says; {secrets}. Keep the node's data",
            "请按详细信息修正 `spec.encryption`、其引用的 Secret 或密钥服务；之后群组会自行启动。";
    }
    DataKeyAtRisk: Warning, Reports {
        headline: "it may not get the key to its data after a restart", "重启后可能无法取得数据密钥";
        remedy: "correct spec.encryption, its Secrets or Vault, as the message says; {secrets}. Do not restart the node \
            until then",
            "请按详细信息修正 `spec.encryption`、其引用的 Secret 或密钥服务。在此之前不要重启节点。";
    }
    StoreUnavailable: Problem, Reports {
        headline: "its database is unavailable", "数据库服务器不可用";
        remedy: "bring the database server back, free space on it, or correct its address in the Secret; the group then \
            resumes by itself. Keep the node's data, and do not restart the node",
            "请恢复数据库服务器、释放其空间，或修正 Secret 中的地址；群组会自行恢复。请保留节点的数据。";
    }
    StoreRefused: Problem, Reports {
        headline: "its database cannot be used", "无法使用数据库服务器";
        remedy: "correct the Secret or the server as the message says; {secrets}. Keep the node's data, and keep the \
            database if it belongs to this node. If it belongs to a deleted node, put an empty database into the \
            Secret instead",
            "请按详细信息修正 Secret 或数据库服务器的设置，并保留节点的数据。";
    }
    StoreSlow: Warning, Reports {
        headline: "its database is slow", "数据库服务器响应缓慢";
        remedy: "every vote and block waits for the database: check the server's disks, its standbys and the network link \
            to it",
            "每次投票和出块都要等待数据库。请检查其磁盘、备库和网络链路。";
    }
    Fenced: Problem, Reports {
        headline: "another process has claimed its database", "另一个进程已接管其数据库";
        remedy: "find the other process that has this node's key and database, and end one of the two \
            (docs/reference/alerts.md#althingstorefenced)",
            "请找到另一个使用相同密钥和数据库的进程，并永久停止两者之一。";
    }
    TakingOver: Warning, Reports {
        headline: "it copies the latest state from its database", "正在从数据库复制最新状态";
        remedy: "wait, and do not restart the node, which would begin the copy again; the group starts when it is \
            complete",
            "请等待：复制完成后群组会自行启动，重启节点会使复制从头开始。";
    }
    Moving: Warning, Reports {
        headline: "its ledger is moving into or out of its database", "账本正在迁移";
        remedy: "wait, and keep the node's data, the database and spec.storage.connection until the ledgers are copied; \
            if a restart of the node is pending, the move begins after it",
            "请等待，并在迁移完成前保留节点的数据、数据库和 `spec.storage.connection`。";
    }

    // Backups and restores

    BackupPending: Warning, Passing {
        headline: "its first backup is not complete yet", "尚无账本备份";
        remedy: "wait for the first backup; if a restart of the node is pending, the backup begins after it",
            "请等待首次备份完成。";
    }
    BackupFailed: Problem, Reports {
        headline: "its ledger is not backed up", "账本备份失败";
        remedy: "remove the cause; the node tries again by itself, or at once after {program} backup now \
            (docs/guides/backup.md)",
            "请排除详细信息中的原因。节点会自动重试，也可以运行 `backup now` 立即备份。";
    }
    BackupOverdue: Warning, Reports {
        headline: "the backup of its ledger is late", "账本没有按时备份";
        remedy: "wait if the node is writing its first backup or catching up; otherwise check that the target answers and \
            is fast enough, then run {program} backup now (docs/guides/backup.md)",
            "请排除原因，然后运行 `backup now`。";
    }
    RestoreFailed: Problem, Reports {
        headline: "it cannot restore its ledger from the backup", "无法从备份恢复账本";
        remedy: "correct spec.backup, its Secret or the target; the node tries again within two minutes \
            (docs/guides/backup.md)",
            "请修正 `spec.backup`、其 Secret 或备份目标；节点会自动重试。";
    }
    KeysUnprotected: Warning, Platform {
        headline: "its keys have no known backup", "没有已知的密钥备份";
        remedy: "add spec.backup to the Consortium (docs/guides/backup.md)",
            "密钥一旦丢失，清单只能重建出使用新密钥的空链。请为联盟添加 `spec.backup`。";
    }
    AwaitingKeyBackup: Warning, Plan {
        headline: "it waits until its keys are backed up", "正在等待密钥备份";
        remedy: "wait a minute, unless there is also a finding that the keys cannot be backed up",
            "请等待；如果密钥备份失败，请先处理该问题。";
    }
    KeyBackupFailed: Problem, Plan {
        headline: "the keys cannot be backed up", "密钥备份失败";
        remedy: "correct the Consortium's spec.backup, its Secret or the target (docs/guides/backup.md)",
            "请修正联盟的 `spec.backup`、其 Secret 或备份目标。";
    }
    RestoreRequired: Problem, Plan {
        headline: "the backup has keys that may be missing here", "需要先恢复密钥";
        remedy: "follow the advice above that fits your case (docs/guides/disaster-recovery.md)",
            "请按 `docs/guides/disaster-recovery.md` 恢复密钥。";
    }
    NamespaceCopied: Problem, Plan {
        headline: "this is a copy, so nothing starts or signs", "这是一个副本";
        remedy: "delete this copy, unless the original is lost (docs/guides/drills.md)",
            "除非原件已丢失，否则请删除此副本（`docs/guides/drills.md`）。";
        on_a_machine: "delete this copy, unless the original is stopped for good; if it is, run althing adopt \
            --original-stopped (docs/guides/one-machine.md)";
    }

    // Bridges

    NotDeployed: Warning, Plan {
        headline: "its contracts are not deployed", "合约尚未部署";
        remedy: "run {program} bridge deploy, and put the addresses that it prints into spec.contracts",
            "请运行 `bridge deploy`，并把输出的地址写入 `spec.contracts`。";
    }
    AwaitingAccount: Warning, Plan {
        headline: "the account of one of its signers is not known", "缺少某个签名方的账户";
        remedy: "ask that agency for the account that the message names, and put it into spec.signers",
            "请向该机构索取其账户，并写入 `spec.signers`。";
    }
    NotPermitted: Warning, Plan {
        headline: "a group's permissions keep its agent from working", "群组的权限不允许跨链桥工作";
        remedy: "have the committee add the entry that the message names to spec.agreed.permissions of the Group",
            "请让委员会把详细信息中的条目加入群组的 `spec.agreed.permissions`。";
    }
    AgentDown: Problem, Reports {
        headline: "the agent does not run", "代理未运行";
        remedy: "check its pod; once the agent runs, it catches up with both chains",
            "请启动该代理。它运行后会从链上读取错过的全部内容。";
        on_a_machine: "althing up starts it; the agent then catches up with both chains";
    }
    Deficit: Problem, Reports {
        headline: "the locked tokens do not cover the wrapped tokens", "锁定的代币不足以覆盖映射代币";
        remedy: "call the other agencies, and follow docs/reference/alerts.md#althingbridgedeficit",
            "请立即联系其他机构，并按 `docs/reference/alerts.md` 处理。";
    }
    Unreconciled: Problem, Reports {
        headline: "one chain has lost blocks, so both sides must be reconciled", "两条链需要对账";
        remedy: "compare the transfers on both chains together with the other agencies, then have the owners resume the \
            bridge",
            "请与其他机构比对两条链，然后请所有者签署 `bridge propose resume`。";
    }
    UnsafeGroup: Problem, Reports {
        headline: "one agency can fork a group of the bridge", "单个机构即可控制跨链桥所在的群组";
        remedy: "change the sealers and committee seats by vote until no agency can fork the group or decide a vote alone \
            (docs/add-ons/bridge.md)",
            "请投票调整共识节点和席位，直到没有机构能独自使群组分叉或决定投票。";
    }
    WrongContracts: Problem, Reports {
        headline: "the contracts are not those of this bridge", "合约不属于此跨链桥";
        remedy: "compare spec.contracts and spec.token with the output of the deployment",
            "请把 `spec.contracts` 和 `spec.token` 与部署时的输出进行比对。";
    }
    ContractsDiffer: Warning, Reports {
        headline: "the contracts differ from the manifest", "合约与清单不一致";
        remedy: "if the agencies agree with the manifest, have the owners sign the proposal that the message names",
            "如果各机构同意，请让所有者签署详细信息中的提案。";
    }
    WrongEndpoints: Problem, Reports {
        headline: "the agent's endpoints are missing, malformed or those of another chain", "端点配置有误";
        remedy: "correct the Secret or spec.foreign.chainId; {secrets}",
            "请修正端点的 Secret 或 `spec.foreign.chainId`。";
    }
    EndpointsFail: Problem, Reports {
        headline: "endpoints of a chain do not answer, or disagree", "端点出现故障";
        remedy: "bring the endpoints back, or replace them in the Secret",
            "请恢复这些端点，或在 Secret 中更换它们。";
    }
    NotASigner: Problem, Reports {
        headline: "the contracts do not list the agent", "合约中没有列出此代理";
        remedy: "have every agency declare the same spec.signers, and the owners sign that change",
            "请让各机构声明相同的 `spec.signers`，并请所有者签署 `bridge propose change`。";
    }
    NoGas: Problem, Reports {
        headline: "the agent cannot pay for gas", "代理无法支付 Gas 费用";
        remedy: "send coins of the foreign chain to the account that the message names",
            "请向详细信息中的账户转入外部链的原生币。";
    }
    TransfersStuck: Problem, Reports {
        headline: "transfers are stuck", "转账迟迟未能完成";
        remedy: "do what the message says; {program} bridge status lists the transfers",
            "请按详细信息处理；`bridge status` 会列出这些转账。";
    }
    FalseSignature: Warning, Reports {
        headline: "a signer has published a false signature", "有签名方发布了虚假签名";
        remedy: "ask the named agency why it published that signature; if its key is stolen, follow \
            docs/add-ons/bridge-emergency.md",
            "请询问该机构；如果其密钥已被盗，请更换该密钥。";
    }

    // One machine

    NoSupervisor: Problem, Platform {
        headline: "its supervisor is not running, so nothing is restarted, renewed or voted on", "监督进程未运行";
        remedy: "run althing up, or start the service if you have installed one (docs/guides/one-machine.md)",
            "节点仍在运行，但不会被重启，证书也不会续签。请运行 `althing up`，或启动其系统服务。";
    }
    SupervisorFails: Problem, Platform {
        headline: "its supervisor cannot do its work", "监督进程无法完成其工作";
        remedy: "remove the cause; the supervisor tries again by itself",
            "请排除详细信息中的原因；监督进程会自动重试。";
    }
    SupervisorOutdated: Warning, Platform {
        headline: "its supervisor is of another version than this program", "监督进程的版本与本程序不同";
        remedy: "restart the service if you have installed one, and otherwise run althing up; the nodes keep running",
            "请重启其系统服务，或运行 `althing up`；节点不受影响。";
    }
    ProgramChanged: Warning, Platform {
        headline: "the file althing-node has changed since the last althing up", "节点程序已被更换";
        remedy: "run althing up to upgrade the nodes one by one, or put the former file back; until then, a node that \
            crashes starts with the new program",
            "请运行 `althing up` 逐个升级节点，或放回原来的文件。";
    }
    ClockJumped: Problem, Platform {
        headline: "the clock of this machine has jumped", "本机时钟发生了跳变";
        remedy: "set the clock; if it is right, run althing up --accept-clock",
            "请校准时钟；如果时钟正确，请运行 `althing up --accept-clock`。";
    }
    PortTaken: Problem, Platform {
        headline: "the port is taken", "端口已被占用";
        remedy: "stop the other process, or give the node a free port in its manifest and run althing up",
            "另一个进程占用了该端口。请停止那个进程，或在节点清单中改用空闲端口。";
    }

    // Kubernetes

    NoOperator: Problem, Platform {
        headline: "it has no operator", "没有控制器";
        remedy: "check that an operator runs and watches this namespace: kubectl get pods -A -l \
            app.kubernetes.io/name=althing-operator",
            "没有控制器时，任何故障都不会被修复，状态也不会更新。请检查控制器的 Pod。";
    }
    OperatorUnknown: Warning, Platform {
        headline: "it may have no operator", "可能没有控制器";
        remedy: "check that an operator runs and watches this namespace: kubectl get pods -A -l \
            app.kubernetes.io/name=althing-operator",
            "没有控制器时，任何故障都不会被修复，状态也不会更新。请检查控制器的 Pod。";
    }
    NotReconciled: Problem, Platform {
        headline: "no operator has processed its manifest yet", "控制器尚未处理其清单";
        remedy: "check that an operator runs and watches this namespace: kubectl get pods -A -l \
            app.kubernetes.io/name=althing-operator",
            "请确认有控制器在监视此命名空间。";
    }
    OperatorRefuses: Problem, Platform {
        headline: "its operator repairs nothing, because it cannot read an object", "控制器不进行任何修复";
        remedy: "correct the field that the message names, and the operator resumes by itself; deleting the object also \
            helps, but never delete a Secret with a key, a genesis ConfigMap or a *.accepted record",
            "控制器无法解析此命名空间中的某个对象，详见详细信息。请更正其中指出的字段，控制器随后会自动恢复工作。也可以删除该对象，但切勿删除含有密钥的 Secret、创世 ConfigMap 或 *.accepted 记录。";
    }
    NamespaceUnprotected: Warning, Platform {
        headline: "one kubectl delete namespace would remove its keys and ledgers",
            "一条 kubectl delete namespace 命令即可删除其密钥和账本";
        remedy: "give the namespace the label that protects it",
            "请用以下命令为命名空间加上保护标签。";
    }
    ImageCannotBePulled: Problem, Plan {
        headline: "its image cannot be pulled", "无法拉取镜像";
        remedy: "correct spec.image, or push the image",
            "请修正 `spec.image`，或推送该镜像。";
    }
    VolumeCannotBind: Problem, Plan {
        headline: "its volume is not available", "存储卷无法绑定";
        remedy: "check the claim's events, its storage class and the machine of its volume",
            "请检查存储卷声明的事件、其存储类，以及存储卷所在的机器。";
    }
    VolumeDeleted: Problem, Plan {
        headline: "its volume is being deleted", "存储卷正在被删除";
        remedy: "set the reclaim policy of its volume to Retain, and continue as docs/guides/disaster-recovery.md says",
            "请把存储卷的回收策略设为 `Retain`，再按 `docs/guides/disaster-recovery.md` 处理。";
    }
    PodRefused: Problem, Plan {
        headline: "Kubernetes has refused its pod", "Pod 被拒绝创建";
        remedy: "a quota or policy has refused the pod; follow the advice at the end of the message",
            "配额或准入策略拒绝了该 Pod。请按详细信息处理。";
    }
    PodCannotStart: Problem, Plan {
        headline: "its pod cannot start", "Pod 无法启动";
        remedy: "repair the volume, Secret or network that the message names",
            "请修复详细信息中指出的存储卷、Secret 或网络。";
    }
    ContainerCrashes: Problem, Passing {
        headline: "it keeps crashing", "反复崩溃";
        remedy: "run kubectl logs on its pod to see why it crashes",
            "其日志中记录了原因。";
        on_a_machine: "run althing logs to see why it crashes";
    }
    Unschedulable: Problem, Plan {
        headline: "no machine can run its pod", "没有机器可以运行该 Pod";
        remedy: "uncordon or add a machine, free resources on one, lower spec.resources, or relax \
            spec.template.sealersApart",
            "请增加机器、腾出资源，或降低 `spec.resources` 中的请求。";
    }
    NameTaken: Problem, Plan {
        headline: "another object has a name that it needs", "名称已被其他对象占用";
        remedy: "remove the other object, or give this one another name",
            "请删除另一个对象，或为此对象改用其他名称。";
    }
    ApplyRefused: Problem, Plan {
        headline: "Kubernetes has refused one of its objects", "写入被集群拒绝";
        remedy: "correct the field that the message names, or the policy that refused it",
            "请修正详细信息中指出的字段，或拒绝它的策略。";
    }
}
