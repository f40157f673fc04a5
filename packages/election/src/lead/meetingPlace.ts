/** The options that name the place where processes meet: a store that all of them reach, or the processes themselves. */
import { NodeId } from "@coterie/membership"
import { Time, wrongOption } from "@coterie/membership/internal/options"
import { Duration, Effect, Predicate, Schema } from "effect"

import { isPgPool } from "../stores/postgres/postgresPool.ts"
import { type Store, storeName } from "./openStore.ts"

/** The port cannot be left out: this process listens on it. */
const PeerUrl = Schema.String.check(
  Schema.makeFilter((text) =>
    /^http:$/.test(URL.parse(text)?.protocol ?? "") && URL.parse(text)?.port !== ""
      ? undefined
      : "expected a URL with a port such as http://10.0.0.1:7070"
  )
)

/** Its message never shows the value, which may hold a password anywhere. */
const StoreOption = Schema.declare(
  (input): input is Store =>
    typeof input === "string" || isPgPool(Predicate.hasProperty(input, "pool") ? input.pool : input),
  { message: "store must be a URL, a Pool of the package pg, or { pool, schema }" }
)

const leaseRange = { minimum: Duration.millis(500), maximum: Duration.days(1) }

/** Where processes meet; `placeProblem` checks how the options fit together. */
export const placeOptions = {
  /**
   * The URL of a store that all processes reach. It begins with `redis:`, `postgres:`, `etcd:`, `rqlite:`,
   * `kubernetes:` or `sqlite:`. For Redis, install `ioredis`; for PostgreSQL, install `pg`. It may also be your `pg`
   * pool, or `{ pool, schema }`.
   */
  store: Schema.optionalKey(StoreOption),
  /**
   * Instead of `store`: three or more processes that elect a leader among themselves, as in `{ a:
   * "http://10.0.0.1:7070", b: ..., c: ... }`. Give each process the same list. They use plain HTTP, so the network
   * must be trusted.
   */
  peers: Schema.optionalKey(Schema.Record(NodeId, PeerUrl)),
  /**
   * The name of this process. With `peers` it is required, and must be one of them. Default: the host name and the
   * process id.
   */
  self: Schema.optionalKey(NodeId),
  /** Required with `peers`: the file in which this process keeps its votes. If the file is lost, two processes can lead. */
  stateFile: Schema.optionalKey(Schema.NonEmptyString),
  /**
   * How long the others wait for an unreachable leader, 500 ms to 1 day. Default 10 s, 15 s with `kubernetes:`, and 4 s
   * with `peers`.
   */
  lease: Schema.optionalKey(Time)
}

/** A place as it is once the schema has checked each option. */
type Place = Schema.Struct<typeof placeOptions>["Type"]

/** What is wrong with the options together, if anything. */
export const placeProblem = (options: Place) => {
  const { lease, peers, self, stateFile, store } = options
  if ((store === undefined) === (peers === undefined)) {
    return "set store to a database that all processes reach, such as sqlite:coterie.db, or peers to the processes themselves"
  }
  if (typeof store === "string" && !storeName.test(store.trim())) {
    return wrongOption(options, "store", "must begin with sqlite:, postgres:, redis:, rqlite:, etcd: or kubernetes:")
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
  { stateFile, store }: { readonly stateFile?: string | undefined; readonly store?: Store | undefined }
): Effect.Effect<void> =>
  store === undefined || stateFile === undefined
    ? Effect.void
    : Effect.logWarning(`${of}: ignores stateFile, which is for peers; a store keeps the state itself`)
