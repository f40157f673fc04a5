/** The options that name the place where processes meet: a store that all of them reach, or the processes themselves. */
import { NodeId } from "@coterie/membership"
import { Time, wrongOption } from "@coterie/membership/options"
import { Duration, Effect, Schema } from "effect"

import { storeName } from "./openStore.ts"

/** The port cannot be left out: this process listens on it. */
const PeerUrl = Schema.String.check(
  Schema.makeFilter((text) =>
    /^http:$/.test(URL.parse(text)?.protocol ?? "") && URL.parse(text)?.port !== ""
      ? undefined
      : "expected a URL with a port such as http://10.0.0.1:7070"
  )
)

const leaseRange = { minimum: Duration.millis(500), maximum: Duration.days(1) }

/** Where processes meet; `placeProblem` checks how the options fit together. */
export const placeOptions = {
  /**
   * The database that all processes reach: `sqlite:app.db` for processes of one machine, `postgres://user:password@host/database` (install
   * `pg`), `redis://10.0.0.1:6379` (install `ioredis`), `rqlite:http://10.0.0.1:4001` or `etcd:http://10.0.0.1:2379`, where further nodes
   * may follow after commas. In a pod, `kubernetes:` uses a Lease.
   */
  store: Schema.optionalKey(Schema.NonEmptyString),
  /**
   * In place of a store, the processes themselves, three or more: `{ a: "http://10.0.0.1:7070", b: ..., c: ... }`, the same on each. They talk
   * plain HTTP, for a network that you trust.
   */
  peers: Schema.optionalKey(Schema.Record(NodeId, PeerUrl)),
  /** Name of this process. Needed with `peers`, where it is one of them; else made of host name and process id. */
  self: Schema.optionalKey(NodeId),
  /** Needed with `peers`: the file in which this process keeps what it promised to others. Without it two could lead after a restart. */
  stateFile: Schema.optionalKey(Schema.NonEmptyString),
  /** How long the others wait for a leader that is silent, 500 ms to 1 day. Default 10 s with a store, 15 s with `kubernetes:`, 4 s with peers. */
  lease: Schema.optionalKey(Time)
}

/** A place as it is once the schema has checked each option. */
type Place = Schema.Struct<typeof placeOptions>["Type"]

/** What is wrong with the options together, if anything. */
export const placeProblem = (options: Place) => {
  const { lease, peers, self, stateFile, store } = options
  if ((store === undefined) === (peers === undefined)) {
    return "set store to a database that all processes reach, such as sqlite:app.db, or peers to the processes themselves"
  }
  if (store !== undefined && !storeName.test(store)) {
    return wrongOption(
      options,
      "store",
      "must begin with sqlite:, postgres:, redis:, rqlite:, etcd: or kubernetes:"
    )
  }
  if (lease !== undefined && !Duration.between(lease, leaseRange)) {
    return wrongOption(options, "lease", "must be 500 ms to 1 day")
  }
  if (peers === undefined) return undefined
  if (self === undefined || !Object.hasOwn(peers, self)) {
    return wrongOption(options, "self", `must be one of the peers, ${Object.keys(peers).join(", ")}`)
  }
  if (stateFile === undefined) return { path: ["stateFile"], issue: "stateFile is needed with peers" }
  return Object.keys(peers).length < 3
    ? "peers must be three or more: of two, neither leads without the other; a store serves two"
    : undefined
}

/** Warns of a `stateFile` beside a store. A refusal would break programs that have always passed it. */
export const warnOfStateFile = (
  of: string,
  { stateFile, store }: { readonly stateFile?: string | undefined; readonly store?: string | undefined }
): Effect.Effect<void> =>
  store === undefined || stateFile === undefined
    ? Effect.void
    : Effect.logWarning(`${of}: ignores stateFile, which is for peers; a store keeps the state itself`)
