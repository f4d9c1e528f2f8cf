# A shop, two customers, and a hub between them. Start it with: runnel cluster --file shop.yaml
nodes:
  - name: hub
    policy: { feeBaseMsat: 0, feePpm: 200 }
  - shop
  - alice
  - phone

channels:
  # Half of this channel is on either side.
  - [alice, hub, 1 000 000 sat]

  # The shop can receive much and send little. The hub charges more for the way to it.
  - from: hub
    to: shop
    capacitySat: 0.05 btc
    pushMsat: 10%
    policies:
      hub: { feeBaseMsat: 1 sat, feePpm: 1500 }

  # Nobody else hears of this channel. The phone's invoices name it.
  - from: phone
    to: hub
    capacitySat: 200000
    pushMsat: 50000 sat
    private: true
