/**
 * Everything an operator can configure: one schema holds each key's meaning, default, range and relation to other keys.
 *
 * The YAML file, environment variables, the CLI and code that embeds the agent all decode through it.
 */
import { hostname } from "node:os"

import { votersMax } from "@coterie/membership/core/clusterLimits"
import { Duration, Effect, Schema } from "effect"

import { Api } from "./config/apiSchema.ts"
import { Backend, NamedBackend, oneValkey } from "./config/backendSchema.ts"
import {
  durationBetween,
  FilePath,
  formatDuration,
  HostPort,
  identifier,
  listOf,
  matching,
  name,
  once,
  oneOf,
  optional,
  percentUpTo,
  PeerAddress,
  required,
  Secret,
  section,
  Switch,
  withDefault
} from "./config/configValues.ts"
import { crossFieldProblems } from "./config/crossFieldProblems.ts"
import { Membership } from "./config/membershipSchema.ts"
import { tagsMax } from "./runtime/cluster/memberLabels.ts"

/** The bounds of `Metadata` in @coterie/membership, less the labels of the agent itself. */
const badLabels = (labels: Readonly<Record<string, string>>): Schema.FilterOutput => {
  const keys = Object.keys(labels)
  if (keys.length > tagsMax) return `expected at most ${tagsMax} labels`
  return keys
    .filter((key) => !/^[A-Za-z][\w.:/-]{0,63}$/.test(key))
    .map((key) => ({
      path: [key],
      issue: "expected a label of 1 to 64 ASCII letters, digits and _.:/-, starting with a letter"
    }))
}

const Node = section({
  id: name(128).pipe(
    Schema.withDecodingDefaultKey(Effect.sync(hostname)),
    Schema.annotateKey({
      description: "Unique id of this node. Keep it over restarts. Default: the machine's host name."
    })
  ),
  zone: optional(name(64), "Failure domain of this node. The other members see it as the label `zone`."),
  advertise: optional(
    PeerAddress,
    "Address at which peers reach `peer.listen`: a URL, or an IP address and port with SWIM. Default: this node's entry in `membership.peers`, otherwise `peer.listen`."
  ),
  tags: withDefault(
    Schema.Record(
      Schema.String,
      matching(/^.{0,256}$/s, "text of at most 256 characters").check(
        Schema.isPattern(/^.*$/, { message: "expected text without line breaks" })
      )
    ).check(Schema.makeFilter(badLabels)),
    {},
    `Labels that the other members see: at most ${tagsMax}.`
  ),
  stateFolder: optional(
    FilePath,
    "Folder for what must survive a restart, with a subfolder for each cluster and node. Default: `$STATE_DIRECTORY` of systemd, otherwise the user's state folder."
  )
})

const Election = section({
  strategy: withDefault(
    oneOf("leased", "quorum", "none"),
    "leased",
    "How the agents elect. `leased`: never two leaders, and the term is a fencing token. `quorum`: the smallest living id leads, without votes or disk, but a network fault can make two lead. `none`: no election."
  ),
  voters: optional(
    listOf(name(128), votersMax).check(Schema.isMinLength(1, { message: "expected at least one id" })),
    "Ids of the nodes that vote; only they can lead. The same list on every node. Default: with SWIM the nodes in `membership.peers`, otherwise all nodes."
  ),
  lease: withDefault(
    durationBetween("500ms", "10m"),
    "4s",
    "`leased`: how long a vote is lent, and so how long nobody leads after a leader crashed. Use the same on every node."
  ),
  cooldown: withDefault(
    durationBetween("0s", "1d"),
    "2m",
    "How long a node with a smaller id must be alive before it replaces a living leader. A leader that resigned also stands back for this time."
  )
})

const Locality = section({
  enabled: withDefault(Switch, true, "Watch where the engine's leaders sit. Needs a `backend`."),
  mode: withDefault(
    oneOf("advise", "act"),
    "advise",
    "`advise` reports what it would do; `act` hands leadership over."
  ),
  policy: withDefault(
    oneOf("quorumLatency", "nearestPeer", "staticPreference"),
    "quorumLatency",
    "Who should lead. `quorumLatency`: the voter whose quorum answers soonest. `nearestPeer`: any leader with a voter nearby. `staticPreference`: the first of `preference` that may lead."
  ),
  interval: withDefault(durationBetween("100ms", "1h"), "90s", "Time between two evaluations of each group."),
  cooldown: withDefault(
    durationBetween("0s", "7d"),
    "10m",
    "Rest of a group after each attempt to hand it over."
  ),
  persistence: withDefault(
    durationBetween("0s", "1d"),
    "60s",
    "How long another voter must stay better before a hand-over, in at least three evaluations. Not with `nearestPeer`."
  ),
  settle: withDefault(
    durationBetween("0s", "1d"),
    "60s",
    "How long a group rests after its leader changed. Not with `nearestPeer`."
  ),
  minGain: withDefault(
    durationBetween("0ms", "10s"),
    "5ms",
    "`quorumLatency`: minimum saving per write that justifies a hand-over. It must also save 5 % of a write."
  ),
  maxDetour: optional(
    durationBetween("0ms", "10s"),
    "`quorumLatency`: spread the leaders of many groups evenly over the nodes. A leader leaves its best place only if a write then costs at most this much more. Default: every leader sits at its best place."
  ),
  rttThreshold: withDefault(
    durationBetween("0ms", "10s"),
    "100ms",
    "`nearestPeer`: the leader moves if even its nearest voter is farther away than this."
  ),
  preference: withDefault(
    listOf(name(256), 100),
    [],
    "`staticPreference`: ids of replicas as the engine knows them, the most preferred first."
  ),
  probe: withDefault(
    oneOf("engine", "tcp", "udp", "swim"),
    "engine",
    "How round trips are measured. `engine`: a request that the replica's process answers. `tcp`: a connect to its replication port, which succeeds even if the process hangs. `udp`: an echo between agents, on the UDP port with the number of `peer.listen`. `swim`: a call between agents over SWIM."
  ),
  probeKey: optional(
    Secret,
    "`probe: udp`: secret that all agents share, at least 16 characters. Prefer `probeKey_file`."
  ),
  probeKey_file: optional(FilePath, "`probe: udp`: file that holds the secret.")
})

const Rebalancer = section({
  mode: withDefault(
    oneOf("advise", "act"),
    "advise",
    "Valkey Cluster: `advise` plans which slots should move, `act` moves them. The elected agent does it."
  ),
  interval: withDefault(durationBetween("100ms", "1h"), "30s", "Time between two looks at the load."),
  pauseMax: withDefault(
    durationBetween("10ms", "10s"),
    "150ms",
    "Valkey Cluster: how long clients of a node may wait because slots move."
  ),
  memoryReserve: withDefault(
    percentUpTo(90),
    "10%",
    "Valkey Cluster: the part of a primary's `maxmemory` that no move may fill."
  ),
  acceptEvictions: withDefault(
    Switch,
    false,
    "Valkey Cluster: for caches that always run at `maxmemory`. A primary with an eviction policy takes slots without having room, and evicts keys for them."
  ),
  backpressureCpu: withDefault(
    percentUpTo(100),
    "80%",
    "Valkey Cluster: no slots move to a primary whose main thread is busier than this."
  ),
  enableSlotStats: optional(
    Switch,
    "Valkey Cluster: switch load statistics by slot on, on every server where they are off; the default is true with `mode: act`."
  ),
  enabled: withDefault(
    Switch,
    false,
    "Run the rebalancer with the parts that your program gives in `rebalancing`. A Valkey Cluster needs no such switch."
  )
})

/** Time that the stop itself may take after the delay: open requests, and a goodbye to the peers. */
const stopTime = Duration.seconds(5)

const Drain = section({
  readinessDelay: withDefault(
    durationBetween("0s", "5m"),
    "5s",
    "How long readiness answers 503 while everything still works, so that load balancers notice."
  ),
  deadline: withDefault(
    durationBetween("0s", "10m"),
    "25s",
    "Maximum duration of a stop, including `readinessDelay`."
  )
}).check(
  Schema.makeFilter(({ deadline, readinessDelay }) =>
    Duration.isLessThan(deadline, Duration.sum(readinessDelay, stopTime))
      ? {
          path: ["deadline"],
          issue: `must be at least ${formatDuration(stopTime)} longer than drain.readinessDelay (${formatDuration(readinessDelay)})`
        }
      : undefined
  )
)

const Telemetry = section({
  log: withDefault(
    section({
      level: withDefault(
        oneOf("trace", "debug", "info", "warn", "error"),
        "info",
        "Lowest level that is logged. Logs are JSON lines on the standard error output."
      )
    }),
    {},
    "Logs."
  )
})

/** Configuration of an agent, defaults filled in. */
export const AgentConfig = section({
  cluster: required(
    identifier(64),
    "Name of the cluster: 1 to 64 ASCII letters, digits and ._-, first a letter or digit. Nodes of different clusters refuse each other."
  ),
  node: withDefault(Node, {}, "Who this node is."),
  peer: withDefault(
    section({
      listen: withDefault(
        HostPort,
        "127.0.0.1:7481",
        "Address for messages of peers: TCP; with SWIM both UDP and TCP, and an IP address."
      )
    }),
    {},
    "The listener for peers."
  ),
  membership: withDefault(Membership, {}, "Who is in the cluster, and who is alive."),
  election: withDefault(Election, {}, "Which of the agents leads."),
  locality: withDefault(Locality, {}, "Where the engine's leaders sit."),
  rebalancer: withDefault(Rebalancer, {}, "Which node carries which shard."),
  backend: withDefault(Backend, {}, "The engine beside this agent."),
  backends: withDefault(
    listOf(NamedBackend, 16).check(
      once(({ name }) => name, "name"),
      oneValkey
    ),
    [],
    "Several engines beside this agent, instead of `backend`."
  ),
  api: withDefault(Api, {}, "The listener for operators."),
  drain: withDefault(Drain, {}, "How this node stops."),
  telemetry: withDefault(Telemetry, {}, "What this node says about itself.")
}).check(Schema.makeFilter(crossFieldProblems))
/** Configuration of an agent, defaults filled in. */
export type AgentConfig = typeof AgentConfig.Type
