import java.math.BigInteger;
import java.util.List;
import org.fisco.bcos.channel.client.Service;
import org.fisco.bcos.channel.handler.ChannelConnections;
import org.fisco.bcos.channel.handler.GroupChannelConnectionsConfig;
import org.fisco.bcos.web3j.crypto.gm.GenCredential;
import org.fisco.bcos.web3j.precompile.cns.CnsService;
import org.fisco.bcos.web3j.protocol.Web3j;
import org.fisco.bcos.web3j.protocol.channel.ChannelEthereumService;
import org.fisco.bcos.web3j.protocol.core.DefaultBlockParameter;
import org.springframework.core.io.FileSystemResource;

/** java-sdk's predecessor reads, sends a transaction and calls. It has no config.toml: the argument is the channel's address. */
public final class Web3sdk {
    public static void main(String[] arguments) throws Exception {
        ChannelConnections group = new ChannelConnections();
        group.setGroupId(1);
        group.setConnectionsStr(List.of(arguments[0]));
        GroupChannelConnectionsConfig config = new GroupChannelConnectionsConfig();
        config.setAllChannelConnections(List.of(group));
        config.setCaCert(new FileSystemResource("ca.crt"));
        config.setSslCert(new FileSystemResource("sdk.crt"));
        config.setSslKey(new FileSystemResource("sdk.key"));
        Service service = new Service();
        service.setGroupId(1);
        service.setAllChannelConnections(config);
        service.run();
        ChannelEthereumService channel = new ChannelEthereumService();
        channel.setChannelService(service);
        channel.setTimeout(60_000);
        Web3j web3j = Web3j.build(channel, 1);

        BigInteger height = web3j.getBlockNumber().send().getBlockNumber();
        Scenario.expect("the block", height, web3j.getBlockByNumber(DefaultBlockParameter.valueOf(height), true).send().getBlock().getNumber());
        Scenario.expect("the sealers", 2, web3j.getSealerList().send().getSealerList().size());

        CnsService names = new CnsService(web3j, GenCredential.create());
        String address = "0x" + "11".repeat(20);
        Scenario.expect("the registration", "{\"code\":0,\"msg\":\"success\"}", names.registerCns("Old", "1.0", address, "[]"));
        Scenario.expect("the registered address", address, names.queryCnsByName("Old").get(0).getAddress());
        Scenario.until("the notification of the block", () -> service.getNumber().compareTo(height) > 0);
    }
}
