/** The keys that every agent has, whatever its features. */
import { hostname } from "node:os"

import { labelsMax, votersMax } from "@coterie/membership/internal/core/clusterLimits"
import { Duration, Effect, Schema } from "effect"

import {
  durationBetween,
  FilePath,
  formatDuration,
  HostPort,
  identifier,
  listOf,
  matching,
  name,
  oneOf,
  optional,
  PeerAddress,
  required,
  section,
  Switch,
  withDefault
} from "./configValues.ts"
import { Api } from "./sections/apiSchema.ts"
import type { Engine } from "./sections/backendSchema.ts"
import { MembershipSection } from "./sections/membershipSchema.ts"

/** Three labels are the agent's own. */
const tagsMax = labelsMax - 3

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
      description: "Unique id of this node. Keep it the same across restarts. Default: the machine's host name."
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
  colocated: optional(
    Switch,
    "Valkey Cluster: set it to false if `backend.url` is a load balancer or a Service. The agent then belongs to no server, and draining it moves no slots. Default: true."
  ),
  stateFolder: optional(
    FilePath,
    "Directory for state that must survive a restart, with a subdirectory for each cluster and node. Default: `$STATE_DIRECTORY` of systemd, otherwise the user's state directory."
  )
})

/** The key `election.strategy`, with these further strategies. */
export const strategyKey = (further: ReadonlyArray<string>) =>
  withDefault(
    oneOf("voters", ...further, "none"),
    "voters",
    "How the agents elect. `voters`: a majority of the voters elects one leader at a time, whose term is a fencing token. `store`: a lease in `election.store` decides instead of voters. `none`: no election."
  )

export const electionKeys = {
  voters: optional(
    listOf(name(128), votersMax).check(Schema.isMinLength(1, { message: "expected at least one id" })),
    "Ids of the nodes that vote; only they can lead. The same list on every node. Default: with SWIM the nodes in `membership.peers`, otherwise all nodes."
  ),
  lease: withDefault(
    durationBetween("500ms", "10m"),
    "4s",
    "`voters`, `store`: duration of the leader's lease, and so the time without a leader after its machine has failed. Use the same value on every node."
  ),
  cooldown: withDefault(
    durationBetween("0s", "1d"),
    "2m",
    "How long a node with a smaller id must be alive before it replaces a live leader. A leader that resigned also waits this long before it leads again."
  )
}

/** Time that the stop itself may take after the delay: open requests, and a goodbye to the peers. */
export const stopTime = Duration.seconds(5)

const Drain = section({
  readinessDelay: withDefault(
    durationBetween("0s", "5m"),
    "5s",
    "How long readiness answers 503 while everything still works, so that load balancers notice. Unless you set it, a lone agent that listens only on loopback stops without this delay."
  ),
  deadline: withDefault(durationBetween("0s", "10m"), "25s", "Maximum duration of a stop, including `readinessDelay`.")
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

/** The keys of `diagnosis`. A feature may add its own. */
export const diagnosisKeys = {
  ignore: withDefault(
    listOf(name(128), 1000),
    [],
    "Codes of findings that you accept, such as `host.badLayout`. They are still counted, but do not affect the verdict or raise an alert. `ok-to-stop` and `restart` do not ignore them."
  )
}

/** The sections that describe the cluster and this node's place in it. */
export const clusterKeys = {
  cluster: required(
    identifier(64),
    "Name of the cluster: 1 to 64 ASCII letters, digits, dots, underscores and hyphens, beginning with a letter or digit. Nodes of different clusters refuse each other."
  ),
  node: withDefault(Node, {}, "This node's identity."),
  peer: withDefault(
    section({
      listen: withDefault(
        HostPort,
        "127.0.0.1:7481",
        "TCP address at which the agent listens to its peers. SWIM also uses the UDP port, and needs an IP address."
      )
    }),
    {},
    "The listener for peers."
  ),
  membership: withDefault(MembershipSection, {}, "Who is in the cluster, and who is alive.")
}

/** The sections that describe this process. */
export const processKeys = {
  api: withDefault(Api, {}, "The listener for operators."),
  drain: withDefault(Drain, {}, "How this node stops."),
  telemetry: withDefault(Telemetry, {}, "Logging.")
}

/** The runtime's part of a configuration, defaults filled in. */
export interface RuntimeConfig extends Schema.Struct.Type<typeof clusterKeys & typeof processKeys> {
  readonly election: Schema.Struct.Type<typeof electionKeys> & { readonly strategy: string }
  readonly diagnosis: Schema.Struct.Type<typeof diagnosisKeys>
  readonly backend: Engine
  readonly backends: ReadonlyArray<Engine>
}

/** Keys by section. */
export type Sections = Readonly<Record<string, Schema.Struct.Fields>>

/** The runtime's configuration with the values of these further keys. */
export type ConfigWith<Keys extends Sections> = RuntimeConfig & {
  readonly [Name in keyof Keys]: Schema.Struct.Type<Keys[Name]>
}
