import java.math.BigInteger;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import org.fisco.bcos.sdk.model.TransactionReceipt;
import org.fisco.bcos.sdk.transaction.codec.encode.TransactionEncoderService;
import org.fisco.bcos.sdk.transaction.model.po.RawTransaction;

/** Sends 1,000 transactions that the pool refuses. A receipt that the SDK loses shows as the status 50001. */
public final class Refusals {
    private static final int EACH = 500;

    public static void main(String[] arguments) throws Exception {
        Application application = new Application();
        var chain = new BigInteger(application.client.getClientNodeVersion().getNodeVersion().getChainId());
        var encoder = new TransactionEncoderService(application.client.getCryptoSuite());
        var gas = BigInteger.valueOf(300_000_000);
        List<String> signed = new ArrayList<>();
        for (int i = 0; i < 2 * EACH; i++) {
            // In turn a block limit that is too far away, and another chain.
            var limit = BigInteger.valueOf(i % 2 == 0 ? 1_000_000 : 500);
            var request = RawTransaction.createTransaction(BigInteger.valueOf(i + 1), gas, gas, limit, "0x" + "11".repeat(20),
                    BigInteger.ZERO, "0x", chain.add(BigInteger.valueOf(i % 2)), BigInteger.ONE, "");
            signed.add(encoder.encodeAndSign(request, application.account));
        }
        BlockingQueue<TransactionReceipt> receipts = new LinkedBlockingQueue<>();
        signed.forEach(raw -> application.client.sendRawTransactionAndGetReceiptAsync(raw, Application.into(receipts)));
        Map<String, Integer> statuses = new TreeMap<>();
        for (int i = 0; i < signed.size(); i++) {
            statuses.merge(Scenario.next("a receipt", receipts).getStatus(), 1, Integer::sum);
        }
        Scenario.expect("the statuses", Map.of("0x10", EACH, "0x2712", EACH), statuses);
        Scenario.expect("a synchronous refusal", "0x10", application.client.sendRawTransactionAndGetReceipt(signed.get(0)).getStatus());
    }
}
