/** The options that name the place where processes meet: a store that all of them reach, or the processes themselves. */
import { NodeId } from "@coterie/membership"
import { Time, wrongOption } from "@coterie/membership/internal/options"
import { Duration, Predicate, Schema } from "effect"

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
   * "http://10.0.0.1:7070", b: ..., c: ... }`. Give each process the same list.
   */
  peers: Schema.optionalKey(Schema.Record(NodeId, PeerUrl)),
  /**
   * The name of this process. With `peers` it is required, and must be one of them. Default: the host name and the
   * process id.
   */
  self: Schema.optionalKey(NodeId),
  /** Required with `peers`: the file in which this process keeps its votes. */
  stateFile: Schema.optionalKey(Schema.NonEmptyString),
  /**
   * Required with `peers`, and for shards with `kubernetes:`. A random text of 16 characters or more that encrypts and
   * authenticates all traffic. It must be the same in every process.
   */
  secret: Schema.optionalKey(
    Schema.String.check(
      Schema.makeFilter(
        (text) => text.length >= 16 || "expected 16 characters or more, as from openssl rand -base64 32"
      )
    )
  ),
  /**
   * Trusts anyone who can reach this process. With `peers`, set it instead of `secret`, or beside it while a deploy
   * adds the secret. Shards with a store stay unencrypted only while all of their processes set it.
   */
  plaintext: Schema.optionalKey(Schema.Boolean),
  /**
   * How long the others wait for an unreachable leader, 500 ms to 1 day. Default 10 s, 15 s with `kubernetes:`, and 4 s
   * with `peers`.
   */
  lease: Schema.optionalKey(Time)
}

/** A place as it is once the schema has checked each option. */
export type Place = Schema.Struct<typeof placeOptions>["Type"]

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
  if (peers === undefined) return misplaced(options, ["stateFile"], "peers; a store keeps the state itself")
  if (self === undefined || !Object.hasOwn(peers, self)) {
    return wrongOption(options, "self", `must be one of the peers, ${Object.keys(peers).join(", ")}`)
  }
  if (stateFile === undefined) return { path: ["stateFile"], issue: "stateFile is needed with peers" }
  if (Object.keys(peers).length < 3)
    return "peers must be three or more: of two, neither leads without the other; a store serves two"
  return options.secret !== undefined || options.plaintext === true
    ? undefined
    : {
        path: ["secret"],
        issue:
          "secret is needed with peers: give every process the same output of openssl rand -base64 32, or set plaintext: true to trust anyone who can reach the port"
      }
}

/** The problem of the first of these options that is set, although it is only for `purpose`. */
export const misplaced = (options: object, names: ReadonlyArray<string>, purpose: string) => {
  const name = names.find((one) => one in options)
  return name === undefined ? undefined : { path: [name], issue: `${name} is for ${purpose}` }
}
