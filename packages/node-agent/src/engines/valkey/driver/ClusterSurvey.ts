/**
 * What the servers of a Valkey or Redis Cluster say about themselves and each other. Recordings keep it, so add only
 * optional fields.
 */
import { MemberSilence } from "@coterie/election"
import { Schema } from "effect"

const Names = Schema.Array(Schema.String)
const Values = Schema.Record(Schema.String, Schema.String)
const SlotRanges = Schema.Array(Schema.Struct({ first: Schema.Finite, last: Schema.Finite }))

const ClusterNode = Schema.Struct({
  id: Schema.String,
  /** `ip:port`; undefined while the node has no known address. */
  address: Schema.UndefinedOr(Schema.String),
  busPort: Schema.Finite,
  /** Such as `myself`, `master`, `slave`, `fail?`, `fail`, `handshake`, `noaddr` and `nofailover`. */
  flags: Names,
  /** Whom it replicates; undefined for a primary. */
  primaryId: Schema.UndefinedOr(Schema.String),
  /** When the unanswered ping to it was sent, in ms on the clock of the server that lists it; 0 if there is none. */
  pingSentAt: Schema.Finite,
  /** Of two claims to a slot, the one with the higher epoch wins. */
  epoch: Schema.Finite,
  isConnected: Schema.Boolean,
  slots: SlotRanges,
  /** Slots that it is moving key by key. A server tells only its own. */
  openSlots: Schema.Array(Schema.Finite),
  /** The same, each with the id of its target. */
  moves: Schema.optionalKey(Schema.Array(Schema.Struct({ slot: Schema.Finite, to: Schema.String })))
})
/** One line of `CLUSTER NODES`. */
export type ClusterNode = typeof ClusterNode.Type

const ServerInfo = Schema.Struct({
  /** Such as `Valkey 9.1.0`. */
  version: Schema.String,
  usedBytes: Schema.Finite,
  /** `maxmemory`; undefined without a limit. */
  maxBytes: Schema.UndefinedOr(Schema.Finite),
  keys: Schema.Finite,
  /** `availability-zone`; undefined where it is not set, and on Redis. */
  zone: Schema.UndefinedOr(Schema.String),
  /** Whether a replica follows its primary now; undefined on a primary. */
  isReplicating: Schema.UndefinedOr(Schema.Boolean),
  /** Whether a replica is receiving or loading a full sync. */
  isSyncing: Schema.Boolean,
  /** Replicas that are connected to it, also those that still wait for their full sync. */
  connectedReplicas: Schema.Finite
})
/** What a server says about itself. */
export type ServerInfo = typeof ServerInfo.Type

/** An entry of `ACL LOG` that may be about another member. */
export const Refusal = Schema.Struct({
  user: Schema.String,
  /** As the server names it, such as `config|rewrite`. */
  command: Schema.String,
  /** What the user lacks, as `ACL SETUSER` grants it. */
  permission: Schema.String,
  count: Schema.Finite,
  /** Since the last refusal. */
  ageSeconds: Schema.Finite,
  /** The client's host. Absent if the client has identified itself as a Sentinel or a replica. */
  host: Schema.optional(Schema.String)
})
/** An entry of `ACL LOG` that may be about another member. */
export type Refusal = typeof Refusal.Type

/** What a user may do. Passwords and patterns are keyed digests, which can be compared only within one survey. */
export const UserAccess = Schema.Struct({
  /** Absent with `nopass`, and empty for a user that is off. */
  passwords: Schema.optional(Names),
  /** The rules that grant or deny something, such as `+get`. Absent if only the password is known. */
  rules: Schema.optional(Names)
})
/** What a user may do. */
export type UserAccess = typeof UserAccess.Type

/** What any server says, whether it is in a cluster or not. */
export const ServerStatus = Schema.Struct({
  summary: ServerInfo,
  /** The fields of `INFO` and, in a cluster, of `CLUSTER INFO`, by name. */
  fields: Values,
  /** The settings that the diagnosis reads; undefined when it refuses `CONFIG GET`. A secret is "set" or "unset". */
  settings: Schema.UndefinedOr(Values),
  /** All of its settings, with secrets as above. Only with `countsKeys`. */
  config: Schema.optional(Values),
  /** The names of its ACL users. Only with `countsKeys` and `+acl|users`. */
  users: Schema.optional(Names),
  /** By user. Only with `countsKeys`. Without `+acl|list`, it has only the default user's `requirepass`. */
  access: Schema.optional(Schema.Record(Schema.String, UserAccess)),
  /** The names of its modules. */
  modules: Schema.optional(Names),
  /** The optional commands that it refused for lack of a permission, such as `ACL USERS`. */
  denied: Schema.optional(Names),
  /** Only outside a Cluster: the commands that it did not know, such as `CONFIG`. */
  renamed: Schema.optional(Names),
  /** Only with `countsKeys` and `+acl|log`, and only from a server that has refused some command. */
  refusals: Schema.optional(Schema.Array(Refusal)),
  /** Only outside a Cluster: how many clients listen for Sentinels, as each Sentinel does. */
  listeners: Schema.optional(Schema.Finite),
  /** Only under Sentinel: the Sentinels' user, and the permissions for a promotion that this user lacks. */
  sentinelUser: Schema.optional(Schema.Struct({ name: Schema.String, lacks: Names }))
})
/** What any server says, whether it is in a cluster or not. */
export type ServerStatus = typeof ServerStatus.Type

const ServerAnswer = Schema.Struct({
  /** The node id under which it answered. */
  id: Schema.String,
  ...ServerStatus.fields,
  /** Empty while an older server is loading its data. */
  nodes: Schema.Array(ClusterNode),
  /**
   * The ids of the nodes that have a bus connection to it. Asked only while it misses a node, and empty without
   * `+cluster|links`.
   */
  linksFrom: Schema.optionalKey(Names),
  /**
   * How many of a primary's keys are in slots that it does not own. Only with `countsKeys`, on a server with `CLUSTER
   * SLOT-STATS`.
   */
  hiddenKeys: Schema.optional(Schema.Finite)
})
/** What one server of a cluster said. */
export type ServerAnswer = typeof ServerAnswer.Type

const SurveyedServer = Schema.Struct({
  id: Schema.String,
  /** Where the cluster sends clients; undefined once the cluster has dropped its address. */
  address: Schema.UndefinedOr(Schema.String),
  /** Its `availability-zone` when it last answered. */
  zone: Schema.optional(Schema.String),
  answer: Schema.optionalKey(ServerAnswer),
  /** `isRefusal` says whether it answered, with an error. */
  failure: Schema.optional(Schema.Struct({ ...MemberSilence.fields, isRefusal: Schema.Boolean })),
  /** The answer of another server, which has its address now. */
  otherServer: Schema.optionalKey(ServerAnswer),
  /** The address that it gives clients for itself, if that does not lead to it and the other servers know one that does. */
  wrongAddress: Schema.optional(Schema.String),
  /** Where a second process answers under its id. */
  twinAddress: Schema.optional(Schema.String)
})
/** A server that some server of the cluster lists. With an address, it has one of `answer`, `failure` and `otherServer`. */
export type SurveyedServer = typeof SurveyedServer.Type

const Follower = Schema.Struct({
  address: Schema.String,
  primaryId: Schema.String,
  /** The node id that answered there. It is asked only while a server is unreachable. */
  id: Schema.optional(Schema.String)
})
/** A server that replicates a primary from an address that the cluster does not list for it. */
export type Follower = typeof Follower.Type

/** A `ValkeyShard`. */
const ListedShard = Schema.Struct({
  id: Schema.String,
  primary: Schema.UndefinedOr(Schema.String),
  replicas: Names,
  slots: Schema.Finite,
  ranges: Schema.optionalKey(SlotRanges),
  servers: Schema.optionalKey(
    Schema.Array(
      Schema.Struct({
        id: Schema.String,
        address: Schema.String,
        role: Schema.Literals(["primary", "replica"]),
        isOnline: Schema.Boolean
      })
    )
  )
})

const ClusterSurvey = Schema.Struct({
  /** As the first server that answered sees them. */
  shards: Schema.Array(ListedShard),
  servers: Schema.Array(SurveyedServer),
  followers: Schema.optional(Schema.Array(Follower)),
  /** The answer at the first address in `nodes`, if the cluster announces no such address. */
  entry: Schema.optional(Schema.Struct({ address: Schema.String, answer: ServerAnswer }))
})
/** A cluster at one moment. */
export type ClusterSurvey = typeof ClusterSurvey.Type

const AgentMarks = Schema.Struct({
  /** The ids of the agents that belong to it. */
  agents: Names,
  /** The zone of its agent, for a server that names none. */
  zone: Schema.optional(Schema.String),
  /** Whether operators are taking it out of service. */
  isDrained: Schema.Boolean,
  /** Of a primary that was drained as a replica: the name under which operators drained it. */
  promotedAfterDrainAs: Schema.optional(Schema.String)
})
/** What only agents know about a server. */
export type AgentMarks = typeof AgentMarks.Type

/** All that the diagnosis of a cluster rests on. */
export const Inspection = Schema.Struct({
  ...ClusterSurvey.fields,
  /** A survey from at least 1.2 s before, if that one left a doubt. */
  earlier: Schema.optional(ClusterSurvey),
  /** By node id. */
  marks: Schema.optional(Schema.Record(Schema.String, AgentMarks))
})
/** All that the diagnosis of a cluster rests on. */
export type Inspection = typeof Inspection.Type
