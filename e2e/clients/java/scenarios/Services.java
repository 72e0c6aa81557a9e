import java.math.BigInteger;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import org.fisco.bcos.sdk.client.Client;
import org.fisco.bcos.sdk.contract.precompiled.cns.CnsService;
import org.fisco.bcos.sdk.contract.precompiled.consensus.ConsensusService;
import org.fisco.bcos.sdk.contract.precompiled.contractmgr.ContractLifeCycleService;
import org.fisco.bcos.sdk.contract.precompiled.crud.TableCRUDService;
import org.fisco.bcos.sdk.contract.precompiled.crud.common.Condition;
import org.fisco.bcos.sdk.contract.precompiled.crud.common.Entry;
import org.fisco.bcos.sdk.contract.precompiled.permission.ChainGovernanceService;
import org.fisco.bcos.sdk.contract.precompiled.permission.PermissionInfo;
import org.fisco.bcos.sdk.contract.precompiled.permission.PermissionService;
import org.fisco.bcos.sdk.contract.precompiled.sysconfig.SystemConfigService;
import org.fisco.bcos.sdk.crypto.CryptoSuite;
import org.fisco.bcos.sdk.crypto.keypair.CryptoKeyPair;
import org.fisco.bcos.sdk.model.RetCode;
import org.fisco.bcos.sdk.transaction.model.exception.ContractException;

/** Every service class, in a group of two sealers. The argument is the key file of the committee's only seat. */
public final class Services {
    private final Application user = new Application();
    private final Client client = user.client;
    private final Application.Contract counter = user.deploy("Counter");
    private final CryptoKeyPair seat;
    private final CryptoKeyPair other = keys().createKeyPair();

    private Services(String keyFile) throws Exception {
        CryptoSuite keys = keys();
        keys.loadAccount("pem", keyFile, null);
        seat = keys.getCryptoKeyPair();
    }

    public static void main(String[] arguments) throws Exception {
        Services services = new Services(arguments[0]);
        services.configuration();
        services.names();
        services.tables();
        services.permissions();
        services.lifeCycle();
        services.consensus();
        services.governance();
    }

    private void configuration() throws Exception {
        code("a change without a seat", -50000, () -> new SystemConfigService(client, other).setValueByKey("tx_count_limit", "500"));
        code("setValueByKey", 1, () -> new SystemConfigService(client, seat).setValueByKey("tx_count_limit", "500"));
        Scenario.expect("the new value", "500", client.getSystemConfigByKey("tx_count_limit").getSystemConfig());
    }

    private void names() throws Exception {
        CnsService names = new CnsService(client, user.account);
        code("registerCNS", 1, () -> names.registerCNS("Counter", "1.0", counter.address, counter.abi));
        code("the same version again", -51200, () -> names.registerCNS("Counter", "1.0", counter.address, counter.abi));
        Scenario.expect("the address", counter.address, names.getContractAddress("Counter", "1.0"));
        Scenario.expect("the version", "1.0", names.selectByName("Counter").get(0).getVersion());
        Scenario.expect("the ABI", counter.abi, names.selectByNameAndVersion("Counter", "1.0").get(0).getAbi());
    }

    private void tables() throws Exception {
        TableCRUDService tables = new TableCRUDService(client, user.account);
        code("createTable", 0, () -> tables.createTable("stock", "kind", List.of("name", "count")));
        code("the same table again", -50001, () -> tables.createTable("stock", "kind", List.of("name")));
        Scenario.expect("desc", List.of(Map.of("key_field", "kind", "value_field", "name,count")), tables.desc("stock"));
        code("insert", 1, () -> tables.insert("stock", "fruit", new Entry(Map.of("name", "apple", "count", "3"))));
        code("insert", 1, () -> tables.insert("stock", "fruit", new Entry(Map.of("name", "pear", "count", "12"))));
        Condition many = new Condition();
        many.GT("count", "9");
        code("update", 1, () -> tables.update("stock", "fruit", new Entry(Map.of("name", "plum")), many));
        Scenario.expect("select", List.of(Map.of("kind", "fruit", "name", "plum", "count", "12")), tables.select("stock", "fruit", many));
        code("remove", 1, () -> tables.remove("stock", "fruit", many));
        Scenario.expect("the other row", "apple", tables.select("stock", "fruit", new Condition()).get(0).get("name"));
    }

    private void permissions() throws Exception {
        PermissionService bySeat = new PermissionService(client, seat), byManager = new PermissionService(client, user.account);
        code("grantWrite", 1, () -> byManager.grantWrite(counter.address, other.getAddress()));
        lists("queryPermission", other, byManager.queryPermission(counter.address));
        adds("outside the write list", "0x19");
        code("revokeWrite", 1, () -> byManager.revokeWrite(counter.address, other.getAddress()));
        adds("without a write list", "0x0");

        code("grantPermission", 1, () -> bySeat.grantPermission("stock", other.getAddress()));
        lists("queryPermissionByTableName", other, bySeat.queryPermissionByTableName("stock"));
        code("insert outside the list", -50000, () -> new TableCRUDService(client, user.account).insert("stock", "fruit", new Entry(Map.of("name", "fig"))));
        code("revokePermission", 1, () -> bySeat.revokePermission("stock", other.getAddress()));

        code("grantCNSManager", 1, () -> bySeat.grantCNSManager(other.getAddress()));
        lists("listCNSManager", other, bySeat.listCNSManager());
        code("revokeCNSManager", 1, () -> bySeat.revokeCNSManager(other.getAddress()));

        code("grantDeployAndCreateManager", 1, () -> bySeat.grantDeployAndCreateManager(other.getAddress()));
        lists("listDeployAndCreateManager", other, bySeat.listDeployAndCreateManager());
        Scenario.expect("a deployment outside the list", "0x19", user.processor.sendTransactionAndGetReceipt(null, "00", user.account).getStatus());
        code("revokeDeployAndCreateManager", 1, () -> bySeat.revokeDeployAndCreateManager(other.getAddress()));
        code("grantNodeManager", -51004, () -> bySeat.grantNodeManager(other.getAddress()));
    }

    private void lifeCycle() throws Exception {
        ContractLifeCycleService byManager = new ContractLifeCycleService(client, user.account), byOther = new ContractLifeCycleService(client, other);
        code("a stranger's freeze", -51905, () -> byOther.freeze(counter.address));
        code("grantManager", 1, () -> byManager.grantManager(counter.address, other.getAddress()));
        Scenario.expect("listManager", List.of(user.account.getAddress(), other.getAddress()), byManager.listManager(counter.address));
        code("freeze", 1, () -> byOther.freeze(counter.address));
        Scenario.expect("getContractStatus says frozen", true, byManager.getContractStatus(counter.address).contains("frozen"));
        adds("to a frozen contract", "0x1e");
        code("unfreeze", 1, () -> byOther.unfreeze(counter.address));
        code("revokeManager", 1, () -> byManager.revokeManager(counter.address, other.getAddress()));
        adds("after unfreeze", "0x0");
    }

    private void consensus() throws Exception {
        ConsensusService members = new ConsensusService(client, seat);
        String peer = client.getPeers().getPeers().get(0).getNodeID();
        code("addObserver", 1, () -> members.addObserver(peer));
        Scenario.until("the observer", () -> client.getObserverList().getObserverList().contains(peer));
        code("addSealer", 1, () -> members.addSealer(peer));
        Scenario.until("the sealer", () -> client.getSealerList().getSealerList().contains(peer));
        code("removeNode", 1, () -> members.removeNode(peer));
        Scenario.until("the removal", () -> !client.getGroupPeers().getGroupPeers().contains(peer));
    }

    private void governance() throws Exception {
        ChainGovernanceService bySeat = new ChainGovernanceService(client, seat), byOther = new ChainGovernanceService(client, other);
        String account = user.account.getAddress();
        lists("listCommitteeMembers", seat, bySeat.listCommitteeMembers());
        code("grantOperator", 1, () -> bySeat.grantOperator(account));
        lists("listOperators", user.account, bySeat.listOperators());
        code("revokeOperator", 1, () -> bySeat.revokeOperator(account));
        code("freezeAccount", 1, () -> bySeat.freezeAccount(account));
        Scenario.expect("getAccountStatus says frozen", true, bySeat.getAccountStatus(account).contains("frozen"));
        adds("of a frozen account", "0x1f");
        code("unfreezeAccount", 1, () -> bySeat.unfreezeAccount(account));
        adds("after unfreezeAccount", "0x0");

        // From here on a change needs both votes.
        code("grantCommitteeMember", 1, () -> bySeat.grantCommitteeMember(other.getAddress()));
        code("the first vote", 0, () -> bySeat.updateThreshold(BigInteger.valueOf(60)));
        Scenario.expect("the vote is listed", true, bySeat.queryVotesOfThreshold().contains(seat.getAddress().substring(2)));
        Scenario.expect("the old threshold", BigInteger.valueOf(50), bySeat.queryThreshold());
        code("the second vote", 1, () -> byOther.updateThreshold(BigInteger.valueOf(60)));
        Scenario.expect("the new threshold", BigInteger.valueOf(60), bySeat.queryThreshold());
        code("the first vote", 0, () -> bySeat.updateCommitteeMemberWeight(seat.getAddress(), BigInteger.TEN));
        Scenario.expect("the vote is listed", true, bySeat.queryVotesOfMember(seat.getAddress()).contains(seat.getAddress().substring(2)));
        code("the second vote", 1, () -> byOther.updateCommitteeMemberWeight(seat.getAddress(), BigInteger.TEN));
        Scenario.expect("the weight", BigInteger.TEN, bySeat.queryCommitteeMemberWeight(seat.getAddress()));
        code("revokeCommitteeMember", 1, () -> bySeat.revokeCommitteeMember(other.getAddress()));
        lists("listCommitteeMembers", seat, bySeat.listCommitteeMembers());
    }

    /** A suite replaces its own key pair with each that it makes, so the client's must make none. */
    private CryptoSuite keys() {
        return new CryptoSuite(client.getCryptoType());
    }

    private void adds(String subject, String status) throws Exception {
        Scenario.expect("the status of a transaction " + subject, status, counter.send("add", BigInteger.ONE).getStatus());
    }

    private static void lists(String subject, CryptoKeyPair account, List<PermissionInfo> rows) {
        Scenario.expect(subject, List.of(account.getAddress()), rows.stream().map(PermissionInfo::getAddress).toList());
    }

    /** The services return some codes and throw others. */
    private static void code(String subject, int expected, Callable<RetCode> change) throws Exception {
        try {
            Scenario.expect(subject, expected, change.call().getCode());
        } catch (ContractException refused) {
            Scenario.expect(subject + " (" + refused.getMessage() + ")", expected, refused.getErrorCode());
        }
    }
}
