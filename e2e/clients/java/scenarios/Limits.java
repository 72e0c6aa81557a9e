import java.math.BigInteger;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import org.fisco.bcos.sdk.BcosSDK;
import org.fisco.bcos.sdk.model.TransactionReceipt;

/**
 * FISCO's limits for clients. Group 2 gets an allowlist, and group 3 has a `limit_req` of 5.
 * The argument is the config.toml of another agency for the same node.
 */
public final class Limits {
    private static final int BURST = 200;

    public static void main(String[] arguments) throws Exception {
        BcosSDK sdk = BcosSDK.build("config.toml");
        allowlist(new Application(sdk, 2));
        rate(new Application(sdk, 3));
        Scenario.fails("another agency's folder", "", () -> BcosSDK.build(arguments[0]));
    }

    private static void allowlist(Application application) throws Exception {
        Application.Contract counter = application.deploy("Counter");
        Scenario.ask("list another key");
        Scenario.until("the refusal of a query", () -> Application.error(application.client::getBlockNumber) == -40012);
        Scenario.expect("the status of a transaction", "-40012", counter.send("add", BigInteger.ONE).getStatus());
        Scenario.expect("the result of a filter", -41006, Scenario.next("the filter's result", counter.events("1").statuses()));
        Scenario.ask("list this key");
        Scenario.until("an answer", () -> Application.error(application.client::getBlockNumber) == 0);
        Scenario.expect("the status on the list", "0x0", counter.send("add", BigInteger.TWO).getStatus());
        Scenario.expect("the total", List.of("2"), counter.call("total"));
    }

    private static void rate(Application application) throws Exception {
        Application.Contract counter = application.deploy("Counter");
        List<String> signed = new ArrayList<>();
        for (int i = 0; i < BURST; i++) {
            signed.add(application.processor.createSignedTransaction(counter.address, counter.encode("add", BigInteger.ONE), application.account));
        }
        BlockingQueue<TransactionReceipt> receipts = new LinkedBlockingQueue<>();
        signed.forEach(raw -> application.client.sendRawTransactionAndGetReceiptAsync(raw, Application.into(receipts)));
        int committed = 0;
        for (int i = 0; i < BURST; i++) {
            TransactionReceipt receipt = Scenario.next("a receipt", receipts);
            if (receipt.isStatusOK()) {
                committed++;
            } else {
                Scenario.expect("the status over the limit (" + receipt.getMessage() + ")", "-40011", receipt.getStatus());
            }
        }
        Scenario.expect("some of the burst are refused", true, committed < BURST);
        Scenario.until("the refusal of a query", () -> Application.error(application.client::getBlockNumber) == -40011);
        List<String> total = new ArrayList<>();
        Scenario.until("an answer", () -> Application.error(() -> total.addAll(counter.call("total"))) == 0);
        Scenario.expect("the total", List.of(String.valueOf(committed)), total);
    }
}
