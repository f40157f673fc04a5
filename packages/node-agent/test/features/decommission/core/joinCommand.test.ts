import { assert, it } from "vitest"

import { newAgentAddress } from "../../../../src/core/agentAddress.ts"
import { joinCommand } from "../../../../src/features/decommission/core/joinCommand.ts"

const commandFor = (settings: Record<string, string>, address: string) =>
  joinCommand({
    settings: new Map(Object.entries(settings)),
    leaderAddress: "http://10.0.0.1:7481",
    id: "n4",
    address,
    peers: [
      { id: "n1", address: "http://10.0.0.1:7481" },
      { id: "n4", address }
    ],
    voters: ["n1", "n4"],
    members: [{ group: "default", clientAddress: "10.0.0.4:2379" }]
  })

it("the new agent gets the leader's settings with its own addresses, and no secret", () => {
  const { command, notes } = commandFor(
    {
      cluster: "prod",
      "node.id": "n1",
      "node.zone": "a",
      "api.ops": "127.0.0.1:7480",
      "peer.listen": "10.0.0.1:7481",
      "membership.peers.0.id": "n1",
      "membership.keys_file": "coterie.keys",
      "membership.keys.0": "***",
      "election.voters.0": "n1",
      "backend.kind": "etcd",
      "backend.url": "https://127.0.0.1:2379",
      "backend.password": "***",
      "locality.mode": "act"
    },
    "http://10.0.0.4:7481"
  )
  assert.strictEqual(
    command.join(" "),
    "coterie join n4 --peer=n1=http://10.0.0.1:7481 --peer=n4=http://10.0.0.4:7481 cluster=prod api.ops=127.0.0.1:7480 peer.listen=10.0.0.4:7481 " +
      "membership.keys_file=coterie.keys backend.kind=etcd backend.url=https://10.0.0.4:2379 locality.mode=act " +
      "backend.password_file=coterie.password election.voters.0=n1 election.voters.1=n4"
  )
  assert.deepStrictEqual(notes, [
    "The agent needs a copy of coterie.keys.",
    "Put the other agents' backend.password into the file coterie.password.",
    "Add its own node.zone to its file."
  ])
})

it("on a host that has an agent, the new one gets the next free ports", () => {
  const address = newAgentAddress("http://10.0.0.3:7481", "db", ["http://db:7481", "http://db:7491"])
  const { command } = commandFor({ "api.ops": "127.0.0.1:7480", "peer.listen": "10.0.0.1:7481" }, address)
  assert.deepStrictEqual(command.slice(4), [
    "--peer=n4=http://db:7501",
    "api.ops=127.0.0.1:7500",
    "peer.listen=0.0.0.0:7501"
  ])
})

it("all loopback addresses are one machine, on which the agents share the ports for commands", () => {
  const taken = ["http://127.0.0.1:7481", "http://localhost:7491", "http://[::1]:7501"]
  assert.strictEqual(newAgentAddress("http://127.0.0.1:7481", "127.0.0.5", taken), "http://127.0.0.5:7511")
  assert.strictEqual(newAgentAddress("http://127.0.0.1:7481", "10.0.0.5", taken), "http://10.0.0.5:7481")
})

it("an agent that keeps its name and its host keeps its address", () => {
  const old = "http://127.0.0.3:7481"
  assert.strictEqual(newAgentAddress(old, "127.0.0.3", ["http://127.0.0.1:7481"]), old)
})

it("a platform's new agent copies a file, so the command shows no flag of a profile", () => {
  const settings = {
    "node.id": "n1",
    "replicas.host.directory": "/data",
    "replicas.profiles.default.flags.0": "--token=s3cr3t"
  }
  assert.strictEqual(
    commandFor(settings, "http://10.0.0.4:7481").command.join(" "),
    "coterie join n4 --like=coterie-n1.yaml --host=10.0.0.4 --voter"
  )
})
