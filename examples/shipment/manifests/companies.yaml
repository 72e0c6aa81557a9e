# The four companies of the quickstart, each with one node. In a real consortium, each keeps its own manifests and keys.
{apiVersion: althing.dev/v1alpha1, kind: Consortium, metadata: {name: shipment}, spec: {chainId: 20280, registrar: {managed: {}}}}
---
{apiVersion: althing.dev/v1alpha1, kind: Agency, metadata: {name: bank}, spec: {consortium: shipment, approval: Manifest}}
---
{apiVersion: althing.dev/v1alpha1, kind: Node, metadata: {name: bank-0}, spec: {agency: bank, rpc: {dnsNames: [localhost]}}}
---
{apiVersion: althing.dev/v1alpha1, kind: Agency, metadata: {name: carrier}, spec: {consortium: shipment, approval: Manifest}}
---
{apiVersion: althing.dev/v1alpha1, kind: Node, metadata: {name: carrier-0}, spec: {agency: carrier, rpc: {dnsNames: [localhost]}}}
---
{apiVersion: althing.dev/v1alpha1, kind: Agency, metadata: {name: exporter}, spec: {consortium: shipment, approval: Manifest}}
---
{apiVersion: althing.dev/v1alpha1, kind: Node, metadata: {name: exporter-0}, spec: {agency: exporter, rpc: {dnsNames: [localhost]}}}
---
{apiVersion: althing.dev/v1alpha1, kind: Agency, metadata: {name: importer}, spec: {consortium: shipment, approval: Manifest}}
---
{apiVersion: althing.dev/v1alpha1, kind: Node, metadata: {name: importer-0}, spec: {agency: importer, rpc: {dnsNames: [localhost]}}}
