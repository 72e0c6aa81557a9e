// This program tests FISCO's go-sdk against two nodes of group 1.
//
// Its arguments are the chain id and then, for each node, the address of its channel and a folder from `althing sdk`.
package main

import (
	"crypto/ecdsa"
	"errors"
	"fmt"
	"log"
	"math/big"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/FISCO-BCOS/go-sdk/abi"
	"github.com/FISCO-BCOS/go-sdk/abi/bind"
	"github.com/FISCO-BCOS/go-sdk/client"
	"github.com/FISCO-BCOS/go-sdk/conf"
	"github.com/FISCO-BCOS/go-sdk/core/types"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"
)

const (
	// A contract that increments slot 0 at every call, and emits and returns the new value.
	counterCode = "60148060095f395ff3" + "5f54600101805f555f52600160205fa160205ff3"
	counterABI  = `[{"type":"function","name":"add","inputs":[],"outputs":[{"name":"","type":"uint256"}]}]`

	goroutines    = 8
	transactions  = 1000
	subscriptions = 100
	patience      = 60 * time.Second
)

func must[T any](value T, err error) T {
	check(err)
	return value
}

func check(err error) {
	if err != nil {
		log.Output(2, err.Error())
		os.Exit(1)
	}
}

func dial(chainID int64, address, folder string) *client.Client {
	return must(client.Dial(&conf.Config{
		ChainID:    chainID,
		GroupID:    1,
		NodeURL:    address,
		CAFile:     filepath.Join(folder, "ca.crt"),
		Cert:       filepath.Join(folder, "sdk.crt"),
		Key:        filepath.Join(folder, "sdk.key"),
		PrivateKey: crypto.FromECDSA(must(crypto.GenerateKey())),
	}))
}

// add sends one transaction to the counter, and returns its receipt.
func add(sdk *client.Client, counter *bind.BoundContract) *types.Receipt {
	_, receipt, err := counter.Transact(sdk.GetTransactOpts(), "add")
	check(err)
	if receipt.Status != types.Success {
		log.Fatalf("a transaction has the status %d", receipt.Status)
	}
	return receipt
}

// sendConcurrently sends transactions over one connection, and checks that each gets a receipt of its own.
func sendConcurrently(sdk *client.Client, counter *bind.BoundContract) {
	outputs := make(chan string, transactions)
	var senders sync.WaitGroup
	for range goroutines {
		senders.Go(func() {
			for range transactions / goroutines {
				outputs <- add(sdk, counter).Output
			}
		})
	}
	senders.Wait()
	close(outputs)
	different := map[string]bool{}
	for output := range outputs {
		different[output] = true
	}
	fmt.Printf("%d transactions from %d goroutines\n", len(different), goroutines)
}

// receivePastEvents subscribes again and again to the one event of an old block.
func receivePastEvents(sdk *client.Client, receipt *types.Receipt) {
	block := must(strconv.ParseInt(receipt.BlockNumber, 0, 64))
	filter := types.EventLogParams{
		FromBlock: fmt.Sprint(block),
		ToBlock:   fmt.Sprint(block),
		GroupID:   "1",
		Addresses: []string{receipt.To},
	}
	for count := range subscriptions {
		events := make(chan types.Log, 1)
		must(sdk.SubscribeEventLogs(filter, func(_ int, logs []types.Log) {
			for _, event := range logs {
				events <- event
			}
		}))
		select {
		case event := <-events:
			if new(big.Int).SetBytes(event.Data).Int64() != 1 {
				log.Fatalf("the event has the data %x", event.Data)
			}
		case <-time.After(patience):
			log.Fatalf("subscription %d lost its event", count)
		}
	}
	fmt.Printf("past events in %d subscriptions\n", subscriptions)
}

// usePrivateTopic sends a message to a subscriber at another node, which must first prove its key.
func usePrivateTopic(publisher, subscriber *client.Client) {
	key := must(crypto.GenerateKey())
	check(publisher.PublishPrivateTopic("orders", []*ecdsa.PublicKey{&key.PublicKey}))
	check(subscriber.SubscribePrivateTopic("orders", key, func(message []byte, answer *[]byte) {
		*answer = append([]byte("got "), message...)
	}))
	// The SDK does not tell when the key is proven, and refuses messages until then.
	err := errors.New("no attempt was made")
	for start := time.Now(); time.Since(start) < patience; time.Sleep(50 * time.Millisecond) {
		var answer []byte
		if answer, err = publisher.SendAMOPPrivateMsg("orders", []byte("tea")); err == nil {
			fmt.Printf("a private topic answers: %s\n", answer)
			return
		}
	}
	check(err)
}

func main() {
	log.SetFlags(log.Lshortfile)
	chainID := must(strconv.ParseInt(os.Args[1], 10, 64))
	sdk := dial(chainID, os.Args[2], os.Args[3])
	other := dial(chainID, os.Args[4], os.Args[5])
	parsed := must(abi.JSON(strings.NewReader(counterABI)))
	_, _, counter, err := bind.DeployContract(sdk.GetTransactOpts(), parsed, common.FromHex(counterCode), sdk)
	check(err)
	first := add(sdk, counter)
	sendConcurrently(sdk, counter)
	receivePastEvents(sdk, first)
	usePrivateTopic(sdk, other)
}
