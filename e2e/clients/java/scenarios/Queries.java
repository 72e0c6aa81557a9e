import java.math.BigInteger;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import org.fisco.bcos.sdk.client.Client;
import org.fisco.bcos.sdk.model.MerkleProofUnit;
import org.fisco.bcos.sdk.model.TransactionReceipt;
import org.fisco.bcos.sdk.rlp.RlpEncoder;
import org.fisco.bcos.sdk.rlp.RlpList;
import org.fisco.bcos.sdk.rlp.RlpString;
import org.fisco.bcos.sdk.rlp.RlpType;
import org.fisco.bcos.sdk.utils.Numeric;

/** The queries of `Client`, in a group of this folder's node of agency-a and one of agency-b. */
public final class Queries {
    /** A node of a proof's tree has 16 children, so a block of more has a second level. */
    private static final int TRANSACTIONS = 60;

    private final Application application = new Application();
    private final Client client = application.client;

    public static void main(String[] arguments) throws Exception {
        Queries queries = new Queries();
        TransactionReceipt receipt = queries.pushedProofs();
        queries.transaction(receipt);
        queries.block(receipt);
        queries.nodes();
    }

    /** Returns the receipt with the highest index. */
    private TransactionReceipt pushedProofs() throws Exception {
        Application.Contract counter = application.deploy("Counter");
        List<String> signed = new ArrayList<>();
        for (int i = 0; i <= TRANSACTIONS; i++) {
            // The first one reverts.
            signed.add(application.processor.createSignedTransaction(counter.address, counter.encode("add", BigInteger.valueOf(i)), application.account));
        }
        TransactionReceipt last = client.sendRawTransactionAndGetReceiptWithProof(signed.remove(0));
        Scenario.expect("the status of a revert", "0x16", last.getStatus());
        verify(last, last.getTxProof(), last.getReceiptProof());

        BlockingQueue<TransactionReceipt> receipts = new LinkedBlockingQueue<>();
        signed.forEach(raw -> client.sendRawTransactionAndGetReceiptWithProofAsync(raw, Application.into(receipts)));
        for (int i = 0; i < TRANSACTIONS; i++) {
            TransactionReceipt receipt = Scenario.next("a receipt with proofs", receipts);
            Scenario.expect("its status", "0x0", receipt.getStatus());
            verify(receipt, receipt.getTxProof(), receipt.getReceiptProof());
            last = index(receipt).compareTo(index(last)) >= 0 ? receipt : last;
        }
        System.out.println("the largest block has " + index(last).add(BigInteger.ONE) + " transactions");
        return last;
    }

    private void transaction(TransactionReceipt receipt) {
        String hash = receipt.getTransactionHash();
        var transaction = client.getTransactionByHash(hash).getTransaction().get();
        Scenario.expect("the hash that the SDK calculates", hash, transaction.calculateHash(client.getCryptoSuite()));
        Scenario.expect("the sender", application.account.getAddress(), transaction.getFrom());
        Scenario.expect("by height and index", transaction, client.getTransactionByBlockNumberAndIndex(height(receipt), index(receipt)).getResult());
        Scenario.expect("by block and index", transaction, client.getTransactionByBlockHashAndIndex(receipt.getBlockHash(), index(receipt)).getResult());
        Scenario.expect("the receipt's events", receipt.getLogs(), client.getTransactionReceipt(hash).getResult().getLogs());
        Scenario.expect("the code", true, client.getCode(receipt.getTo()).getCode().startsWith("0x6080"));

        var proven = client.getTransactionReceiptByHashWithProof(hash).getResult();
        verify(proven.getReceipt(), client.getTransactionByHashWithProof(hash).getResult().getTransactionProof(), proven.getReceiptProof());
        String genuine = root(proven.getReceipt(), receiptHash(proven.getReceipt()), proven.getReceiptProof());
        proven.getReceipt().setStatus("0x16");
        Scenario.expect("a changed receipt has the root", false, genuine.equals(root(receipt, receiptHash(proven.getReceipt()), proven.getReceiptProof())));
    }

    private void block(TransactionReceipt receipt) {
        String hash = receipt.getBlockHash();
        var header = client.getBlockHeaderByNumber(height(receipt), true).getBlockHeader();
        Scenario.expect("the hash of the height", hash, client.getBlockHashByNumber(height(receipt)).getBlockHashByNumber());
        Scenario.expect("the header by hash", header, client.getBlockHeaderByHash(hash, true).getBlockHeader());
        Scenario.expect("the signatures", 2, header.getSignatureList().size());
        Scenario.expect("the header's sealers", Set.copyOf(client.getSealerList().getSealerList()), Set.copyOf(header.getSealerList()));
        int count = index(receipt).intValue() + 1;
        var block = client.getBlockByHash(hash, true).getBlock();
        Scenario.expect("the block's root", header.getTransactionsRoot(), block.getTransactionsRoot());
        Scenario.expect("its transactions", count, block.getTransactions().size());
        Scenario.expect("their hashes", receipt.getTransactionHash(), client.getBlockByNumber(height(receipt), false).getBlock().getTransactions().get(count - 1).get());
        Scenario.expect("block 0", BigInteger.ZERO, client.getBlockByNumber(BigInteger.ZERO, true).getBlock().getNumber());

        var all = client.getBatchReceiptsByBlockNumberAndRange(height(receipt), "0", "-1").decodeTransactionReceiptsInfo();
        Scenario.expect("the batch's root", header.getReceiptsRoot(), all.getBlockInfo().getReceiptRoot());
        Scenario.expect("its receipts", count, all.getTransactionReceipts().size());
        var one = client.getBatchReceiptsByBlockHashAndRange(hash, String.valueOf(count - 1), "1").decodeTransactionReceiptsInfo();
        Scenario.expect("a part of it", List.of(receipt.getTransactionHash()), one.getTransactionReceipts().stream().map(TransactionReceipt::getTransactionHash).toList());

        var totals = client.getTotalTransactionCount().getTotalTransactionCount();
        Scenario.expect("all transactions are counted", true, Application.number(totals.getTxSum()).intValue() > TRANSACTIONS);
        Scenario.expect("the pool's size", BigInteger.ZERO, client.getPendingTxSize().getPendingTxSize());
        Scenario.expect("the pool", List.of(), client.getPendingTransaction().getPendingTransactions());
    }

    private void nodes() throws Exception {
        String address = application.sdk.getChannel().getAvailablePeer().get(0);
        var node = client.getNodeInfo(address).getNodeInfo();
        var peer = client.getPeers().getPeers().get(0);
        Scenario.expect("the agencies", List.of("agency-a", "agency-b"), List.of(node.getAgency(), peer.getAgency()));
        application.sdk.getAmop().subscribeTopic("news", new Subscriber(application.sdk));
        Scenario.until("the node's topic", () -> client.getNodeInfo(address).getNodeInfo().getTopic().contains("news"));
        Set<String> both = Set.of(node.getNodeID(), peer.getNodeID());
        Scenario.expect("the group's peers", both.stream().sorted().toList(), client.getGroupPeers().getGroupPeers());
        Scenario.expect("the nodes", both, Set.copyOf(client.getNodeIDList().getNodeIDList()));
        Scenario.expect("the observers", List.of(), client.getObserverList().getObserverList());
        Scenario.expect("there are configured peers", false, client.queryPeers(address).getQueryPeers().isEmpty());
        Scenario.expect("the groups", List.of("1"), client.getGroupList().getGroupList());
        Scenario.expect("the group's status", "RUNNING", client.queryGroupStatus(1, address).getGroupStatus().getStatus());

        var sync = client.getSyncStatus().getSyncStatus();
        Scenario.expect("the genesis", client.getBlockHashByNumber(BigInteger.ZERO).getBlockHashByNumber(), "0x" + sync.getGenesisHash());
        Scenario.expect("the peer in sync", peer.getNodeID(), sync.getPeers().get(0).getNodeId());
        var consensus = client.getConsensusStatus().getConsensusStatus();
        Scenario.expect("the sealers", both, Set.copyOf(consensus.getBaseConsensusInfo().getSealerList()));
        Scenario.expect("their views", 2, consensus.getViewInfos().size());
        BigInteger view = client.getPbftView().getPbftView();
        Scenario.until("a later view of the idle group", () -> client.getPbftView().getPbftView().compareTo(view) > 0);
    }

    /** Checks both proofs as docs/reference/json-rpc.md describes. The SDK has no verifier. */
    private void verify(TransactionReceipt receipt, List<MerkleProofUnit> ofTransaction, List<MerkleProofUnit> ofReceipt) {
        var header = client.getBlockHeaderByHash(receipt.getBlockHash(), false).getBlockHeader();
        Scenario.expect("the root of the transactions", header.getTransactionsRoot(), root(receipt, bytes(receipt.getTransactionHash()), ofTransaction));
        Scenario.expect("the root of the receipts", header.getReceiptsRoot(), root(receipt, receiptHash(receipt), ofReceipt));
    }

    private String root(TransactionReceipt receipt, byte[] hash, List<MerkleProofUnit> proof) {
        byte[] value = bytes(Numeric.toHexStringNoPrefix(RlpEncoder.encode(RlpString.create(index(receipt)))) + Numeric.toHexStringNoPrefix(hash));
        for (MerkleProofUnit step : proof) {
            String joined = String.join("", step.getLeft()) + Numeric.toHexStringNoPrefix(value) + String.join("", step.getRight());
            value = client.getCryptoSuite().hash(bytes(joined));
        }
        return Numeric.toHexString(value);
    }

    private byte[] receiptHash(TransactionReceipt receipt) {
        List<RlpType> events = new ArrayList<>();
        for (var log : receipt.getLogs()) {
            events.add(new RlpList(text(log.getAddress()), new RlpList(log.getTopics().stream().map(Queries::text).toList()), text(log.getData())));
        }
        RlpList fields = new RlpList(text(receipt.getRoot()), quantity(receipt.getGasUsed()), text(receipt.getContractAddress()), text(receipt.getLogsBloom()),
                quantity(receipt.getStatus()), text(receipt.getOutput()), quantity(receipt.getRemainGas()), new RlpList(events));
        return client.getCryptoSuite().hash(RlpEncoder.encode(fields));
    }

    private static RlpType text(String hex) {
        return RlpString.create(bytes(hex));
    }

    private static RlpType quantity(String hex) {
        return RlpString.create(Application.number(hex));
    }

    private static byte[] bytes(String hex) {
        return Numeric.hexStringToByteArray(hex);
    }

    private static BigInteger height(TransactionReceipt receipt) {
        return Application.number(receipt.getBlockNumber());
    }

    private static BigInteger index(TransactionReceipt receipt) {
        return Application.number(receipt.getTransactionIndex());
    }
}
