import * as NodeServices from "@effect/platform-node/NodeServices"
import { assert, describe, it } from "@effect/vitest"
import { Effect, FileSystem, Redacted } from "effect"

import { secretFileNotices } from "../../src/config/checks/secretFileNotices.ts"
import { describeConfig } from "../../src/config/describeConfig.ts"
import { newSwimKey } from "../../src/config/sections/swimKey.ts"
import { AgentConfig, loadConfig } from "../AgentConfig.ts"
import { load, problemsOf } from "./problems.ts"

const urls = (count: number): string =>
  Array.from({ length: count }, (_, index) => `{ id: p${index}, address: "http://127.0.0.1:${8000 + index}" }`).join(
    ", "
  )
const voters = (count: number): string => Array.from({ length: count }, (_, index) => `{ id: p${index} }`).join(", ")

/** The only voter of most examples. */
const nodeA = { COTERIE_NODE__ID: "a" }

/** `membership` and what else a file holds, and every line that the operator gets for it. */
const mistakes: Readonly<Record<string, readonly [string, ReadonlyArray<string>]>> = {
  "SWIM without a word about trust": [
    "membership: { mode: swim, peers: [{ id: a }] }",
    [
      "$:2:13  membership.keys_file: is required with SWIM: name a file with the output of `coterie keyring generate`, the same on every node; or set membership.plaintext: true to trust anyone who can reach the port"
    ]
  ],
  "keys that are no keys": [
    "membership: { keys: [abc], peers: [{ id: a }] }",
    ["$:2:22  membership.keys.0: is not a key; `coterie keyring generate` prints one"]
  ],
  "keys and plaintext": [
    `membership: { keys: ["${newSwimKey()}"], plaintext: true, peers: [{ id: a }] }`,
    ["$:2:82  membership.plaintext: cannot be combined with keys; remove one of them"]
  ],
  "SWIM without voters": [
    "membership: { mode: swim, plaintext: true }",
    [
      "$:1:1  election.voters: is required with SWIM: the ids of the nodes that vote, the same list on every node; or set election.strategy to store or none"
    ]
  ],
  "more peers than vote": [
    `membership: { seeds: ['127.0.0.1:7'], plaintext: true, peers: [${voters(10)}] }`,
    ["$:2:63  membership.peers: lists the voters of the election with SWIM, at most 9: name them in election.voters"]
  ],
  "more peers than know each other by heartbeats, unless that is asked for": [
    `membership: { peers: [${urls(10)}] }`,
    [
      "$:2:13  membership.mode: is required with more than 9 peers: swim is for any number of nodes; with heartbeat, also name a few election.voters, or traffic grows with the square of the nodes"
    ]
  ],
  "a URL where SWIM needs an address": [
    "membership: { mode: swim, plaintext: true, peers: [{ id: a, address: 'http://127.0.0.1:7481' }] }",
    [
      '$:2:70  membership.peers.0.address: expected host:port for SWIM, such as 10.0.0.5:7481, got "http://127.0.0.1:7481"'
    ]
  ],
  "an address where heartbeats need a URL": [
    "membership: { peers: [{ id: a, address: '127.0.0.1:7481' }] }",
    [
      '$:2:41  membership.peers.0.address: expected a URL such as http://10.0.0.5:7481; host:port is for SWIM, got "127.0.0.1:7481"'
    ]
  ],
  "a peer without an address, for heartbeats": [
    "membership: { mode: heartbeat, peers: [{ id: a }] }",
    ["$:2:40  membership.peers.0.address: is required"]
  ],
  "seeds for heartbeats": [
    "membership: { mode: heartbeat, seeds: ['127.0.0.1:7481'] }",
    ["$:2:39  membership.seeds: is only for mode: swim; the mode here is heartbeat"]
  ],
  "keys for heartbeats that are no keys": [
    "membership: { mode: heartbeat, keys: [abc] }",
    ["$:2:39  membership.keys.0: is not a key; `coterie keyring generate` prints one"]
  ],
  "voters that cannot be found": [
    "membership: { plaintext: true, peers: [{ id: a }, { id: b }] }",
    [
      "$:2:13  membership.seeds: is required with SWIM, unless a peer has an address: nodes cannot be found by their ids alone"
    ]
  ],
  "voters that cannot be found, named by themselves": [
    "membership: { mode: swim, plaintext: true }\nelection: { voters: [a, b] }",
    [
      "$:2:13  membership.seeds: is required with SWIM, unless a peer has an address: nodes cannot be found by their ids alone"
    ]
  ],
  "a seed that is none": [
    "membership: { seeds: [somewhere] }",
    [
      '$:2:23  membership.seeds.0: expected host:port such as 10.0.0.5:7481, or a service record such as srv:_coterie._udp.example, got "somewhere"'
    ]
  ],
  "a name where SWIM needs an IP address": [
    "peer: { listen: 'localhost:7481' }\nmembership: { plaintext: true, peers: [{ id: a }] }",
    ["$:2:17  peer.listen: needs an IP address with SWIM, not the name in localhost:7481"]
  ],
  "a wildcard that peers cannot reach": [
    "peer: { listen: '0.0.0.0:7481' }\nmembership: { plaintext: true, peers: [{ id: a }] }",
    ["$:1:1  node.advertise: is required: peers cannot reach peer.listen (0.0.0.0:7481)"]
  ],
  "a listener that seeds on other machines cannot reach": [
    "membership: { plaintext: true, peers: [{ id: a }], seeds: ['10.0.0.2:7481'] }",
    [
      "$:1:1  peer.listen: 127.0.0.1:7481 cannot be reached by the peers on other machines; use an address of this machine, or set node.advertise"
    ]
  ],
  "a name to advertise": [
    "node: { advertise: 'n1.example:7481' }\nmembership: { plaintext: true, peers: [{ id: a }] }",
    ["$:2:20  node.advertise: needs an IP address and a port with SWIM, such as 10.0.0.5:7481"]
  ],
  "echoes on the port of SWIM": [
    "locality: { probe: udp }\nmembership: { plaintext: true, peers: [{ id: a }] }",
    [
      '$:2:20  locality.probe: cannot be "udp" with SWIM, which uses that port; "swim" measures over it, and needs no key'
    ]
  ],
  "round trips of SWIM without it": [
    "locality: { probe: swim }",
    ['$:2:20  locality.probe: cannot be "swim" without SWIM; set membership.mode: swim']
  ]
}

describe("membership by SWIM, with a mistake:", () => {
  for (const [name, [text, expected]] of Object.entries(mistakes))
    it.effect(name, () =>
      Effect.map(problemsOf(`cluster: prod\n${text}\n`, nodeA), (problems) =>
        assert.deepStrictEqual(problems, [...expected])
      )
    )
})

describe("the mode of membership", () => {
  const modes: Readonly<Record<string, readonly [string, string]>> = {
    "is heartbeat for a few nodes": [`node: { id: p0 }\nmembership: { peers: [${urls(9)}] }`, "heartbeat"],
    "is heartbeat for many when that is asked for": [
      `membership: { mode: heartbeat, peers: [${urls(20)}] }`,
      "heartbeat"
    ],
    "is heartbeat where peers have URLs, also with keys": [
      `node: { id: p0 }\nmembership: { keys: ["${newSwimKey()}"], peers: [${urls(3)}] }`,
      "heartbeat"
    ],
    "is SWIM where keys are set and peers have no URLs": [
      `node: { id: a }\nmembership: { keys: ["${newSwimKey()}"], peers: [{ id: a }] }`,
      "swim"
    ],
    "is SWIM where a seed is named": [
      "membership: { seeds: ['127.0.0.1:7481'], plaintext: true, peers: [{ id: a }] }",
      "swim"
    ]
  }
  for (const [name, [text, mode]] of Object.entries(modes))
    it.effect(name, () =>
      Effect.gen(function* () {
        const described = describeConfig(AgentConfig, yield* load(`cluster: prod\n${text}\n`))
        assert.strictEqual(described.find(({ path }) => path === "membership.mode")?.value, mode)
      })
    )
})

/** Loads a configuration whose keys are in a file with this text; problems have `~` for the folder. */
const withKeysFile = (text: string) =>
  Effect.gen(function* () {
    const files = yield* FileSystem.FileSystem
    const folder = yield* files.makeTempDirectoryScoped()
    yield* files.writeFileString(`${folder}/swim.keys`, text)
    const file = `${folder}/coterie.yaml`
    yield* files.writeFileString(
      file,
      "cluster: prod\nnode: { id: a }\nmembership: { keys_file: swim.keys, peers: [{ id: a }] }\n"
    )
    return yield* loadConfig({ file, environment: {} }).pipe(
      Effect.mapError(({ problems }) => problems.map((problem) => problem.replaceAll(folder, "~")))
    )
  }).pipe(Effect.scoped, Effect.provide(NodeServices.layer))

describe("the file of keys", () => {
  it.effect("holds a key a line, and none is shown", () =>
    Effect.gen(function* () {
      const first = newSwimKey()
      const second = newSwimKey()
      const loaded = yield* withKeysFile(`${first}\n${second}\n`)
      assert.deepStrictEqual((loaded.config.membership.keys ?? []).map(Redacted.value), [first, second])
      const shown = describeConfig(AgentConfig, loaded).filter(({ path }) => path.startsWith("membership.keys."))
      assert.deepStrictEqual(
        shown.map(({ value }) => value),
        ["***", "***"]
      )
      for (const { origin } of shown) assert.match(origin, /coterie\.yaml:3:26$/, "where the file is named")
    })
  )

  it.effect("is told of when other users may read it", () =>
    Effect.gen(function* () {
      const files = yield* FileSystem.FileSystem
      const keysFile = yield* files.makeTempFileScoped()
      yield* files.writeFileString(keysFile, newSwimKey())
      const loaded = yield* load(
        `cluster: prod\nnode: { id: a }\nmembership: { keys_file: ${keysFile}, peers: [{ id: a }] }\n`
      )
      yield* files.chmod(keysFile, 0o600)
      assert.deepStrictEqual(yield* secretFileNotices(AgentConfig, loaded), [])
      yield* files.chmod(keysFile, 0o644)
      assert.deepStrictEqual(yield* secretFileNotices(AgentConfig, loaded), [
        `membership.keys_file: other users may read ${keysFile}; chmod 600 it`
      ])
    }).pipe(Effect.scoped, Effect.provide(NodeServices.layer))
  )

  const wrong: Readonly<Record<string, readonly [string, string]>> = {
    "names the line that is no key": [
      `${newSwimKey()}\nsecret\n`,
      "line 2 is not a key; `coterie keyring generate` prints one"
    ],
    "must not be empty": ["\n", "holds 0 keys; it needs 1 to 16, one per line"]
  }
  for (const [name, [text, detail]] of Object.entries(wrong))
    it.effect(name, () =>
      Effect.map(Effect.flip(withKeysFile(text)), (problems) =>
        assert.deepStrictEqual(problems, [`~/coterie.yaml:3:26  membership.keys_file: ~/swim.keys ${detail}`])
      )
    )
})
