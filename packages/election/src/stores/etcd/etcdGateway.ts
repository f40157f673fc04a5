/** The few requests to etcd that leases are made of, sent to one member after the other as they fail. */
import { Array, type Duration, Effect } from "effect"

import { ProtocolViolation, Unauthorized, Unavailable } from "../../ConsensusGroups.ts"
import { IsUrgent, makeEngineHttp, type Silence } from "../../engines/EngineHttp.ts"
import { type EtcdRefused, makeEtcdClient } from "../../engines/etcd/EtcdClient.ts"
import type { EtcdAuth } from "../../engines/etcd/EtcdOptions.ts"
import type { EngineTls } from "../../engines/optionFields.ts"
import { batched } from "../batched.ts"
import { makeEndpoints } from "../endpoints.ts"
import type { LeaseNote, LeaseStoreError } from "../LeaseStore.ts"
import {
  type EtcdCompare,
  type EtcdLease,
  leaseIn,
  noteIn,
  readRange,
  readRanges,
  readTransactions
} from "./etcdLease.ts"

type Failure = LeaseStoreError["reason"]

type Route = "/v3/kv/range" | "/v3/kv/txn"

/** A key as of a revision; by default, as of now. */
export interface PastKey {
  readonly key: string
  readonly revision?: number
}

/** Values by key; undefined deletes the key. */
export type Values = Readonly<Record<string, string | undefined>>

/** Requests to etcd; keys and values in base64. */
export interface EtcdGateway {
  /** The lease as of now, linearizable. */
  read(key: string): Effect.Effect<EtcdLease | undefined, Failure>
  /** The note as of now, linearizable. */
  readNote(key: string): Effect.Effect<LeaseNote | undefined, Failure>
  /** The same, with the cluster's current revision. */
  readNoteAndRevision(key: string): Effect.Effect<readonly [LeaseNote | undefined, number], Failure>
  /** Whether one of the keys exists. */
  hasAny(keys: ReadonlyArray<PastKey>): Effect.Effect<boolean | "compacted", Failure>
  /** Changes keys that belong to the lease at `key`. Returns the revision, or undefined if a condition fails. */
  change(
    key: string,
    values: Values,
    conditions: ReadonlyArray<EtcdCompare>
  ): Effect.Effect<number | undefined, Failure>
  /** Writes the key as it is, so that its version rises; false, and nothing done, unless the conditions hold. */
  touch(key: string, conditions: ReadonlyArray<EtcdCompare>): Effect.Effect<boolean, Failure>
  /** Writes the key; false, and nothing done, unless the conditions hold. */
  write(key: string, value: string, conditions: ReadonlyArray<EtcdCompare>): Effect.Effect<boolean, Failure>
}

/** Writes that belong to one key, if the conditions hold. */
interface Change {
  readonly key: string
  readonly compare: ReadonlyArray<EtcdCompare>
  readonly operations: ReadonlyArray<Readonly<Record<string, unknown>>>
}

/** By default etcd takes 128 operations in a transaction, and 1.5 MiB in a request. A note has up to 32 KiB. */
const sizeMax = 40

/** Makes the requests of one user to the members of one cluster. Calls that come together share a transaction. */
export const makeEtcdGateway = Effect.fnUntraced(function* (options: {
  readonly urls: readonly [string, ...ReadonlyArray<string>]
  readonly auth?: EtcdAuth | undefined
  readonly tls?: EngineTls | undefined
  readonly timeout: Duration.Duration
}) {
  const http = yield* makeEngineHttp({
    engine: "etcd",
    responseBytesMax: sizeMax * 65_536,
    hasFixedNodes: true
  })
  const { auth, timeout, tls, urls } = options
  const member = (origin: string) => ({ origin, client: makeEtcdClient<Route>(http, { origin, auth, tls }) })
  const atMember = makeEndpoints(Array.map(urls, member))
  const ask = (path: Route, body: Readonly<Record<string, unknown>>): Effect.Effect<string, Failure> =>
    atMember(({ client, origin }) => client.ask(origin, { path, body, timeout, needsLeader: true })).pipe(
      Effect.mapError(failureOf)
    )
  const { hasAny, makeChange, range } = inBatches(ask)
  const change = makeChange()
  const renew = makeChange()
  const isDone = Effect.map((revision: number | undefined) => revision !== undefined)

  return {
    read: (key) => Effect.flatMap(range(key), leaseIn),
    readNote: (key) => Effect.map(range(key), noteIn),
    readNoteAndRevision: (key) => Effect.map(range(key), (found) => [noteIn(found), found.header?.revision ?? 0]),
    hasAny,
    change: (key, values, compare) => change({ key, compare, operations: operationsOf(values) }),
    touch: (key, compare) =>
      renew({ key, compare, operations: [{ request_put: { key, ignore_value: true } }] }).pipe(
        Effect.provideService(IsUrgent, true),
        isDone
      ),
    write: (key, value, compare) => isDone(change({ key, compare, operations: operationsOf({ [key]: value }) }))
  } satisfies EtcdGateway
})

const operationsOf = (values: Values): Change["operations"] =>
  Object.entries(values).map(([key, value]) =>
    value === undefined ? { request_delete_range: { key } } : { request_put: { key, value } }
  )

/** `range` reads a key. A change gives the revision that it made, or undefined when a condition did not hold. */
const inBatches = (ask: (path: Route, body: Readonly<Record<string, unknown>>) => Effect.Effect<string, Failure>) => {
  const all = <A extends { readonly responses: ReadonlyArray<unknown> }>(
    success: ReadonlyArray<object>,
    read: (body: string) => Effect.Effect<A, Failure>,
    failure: ReadonlyArray<object> = []
  ) =>
    Effect.filterOrFail(
      Effect.flatMap(ask("/v3/kv/txn", { success, failure }), read),
      ({ responses }) => responses.length === success.length,
      () => new ProtocolViolation({ detail: "/v3/kv/txn: it did not answer every operation" })
    )

  // A single read is sent as such, because only then it is sent again after a kept connection was reset.
  const readKeys = (keys: readonly [string, ...ReadonlyArray<string>]) =>
    keys.length === 1
      ? Effect.map(Effect.flatMap(ask("/v3/kv/range", { key: keys[0] }), readRange), Array.of)
      : Effect.map(
          all(
            keys.map((key) => ({ request_range: { key } })),
            readRanges
          ),
          ({ responses }) => responses.map(({ response_range }) => response_range)
        )

  const changeKeys = (changes: ReadonlyArray<Change>) =>
    Effect.map(
      all(
        changes.map(({ compare, operations }) => ({ request_txn: { compare, success: operations } })),
        readTransactions,
        countedPut(changes)
      ),
      ({ header, responses }) =>
        responses.map(({ response_txn }) => (response_txn.succeeded === true ? header.revision : undefined))
    )

  const hasAny: EtcdGateway["hasAny"] = (keys) =>
    all(
      keys.map(({ key, revision = 0 }) => ({ request_range: { key, revision: String(revision), count_only: true } })),
      readRanges
    ).pipe(
      Effect.map(({ responses }) => responses.some(({ response_range: { count = 0 } }) => count > 0)),
      Effect.catchIf(
        (failure) => failure._tag === "ProtocolViolation" && failure.detail.includes("has been compacted"),
        () => Effect.succeed("compacted" as const)
      )
    )

  return {
    hasAny,
    range: batched(readKeys, { sizeMax }),
    // etcd checks all conditions before the first write, so two changes of one key would both succeed.
    makeChange: () => batched(changeKeys, { sizeMax, keyOf: ({ key }) => key })
  }
}

/**
 * etcd's quota overlooks the puts of nested transactions, so they would grow a full database without an alarm. It does
 * count a put in the branch that never runs.
 */
const countedPut = (changes: ReadonlyArray<Change>): ReadonlyArray<object> => {
  const put = changes.find(({ operations }) => operations.some((operation) => "request_put" in operation))
  return put === undefined ? [] : [{ request_put: { key: put.key } }]
}

const failureOf = (error: EtcdRefused | Silence): Failure => {
  if (error._tag !== "EtcdRefused") return error
  const { _tag, detail } = error.failure
  if (_tag === "Unauthorized" || _tag === "TokenRefused") return new Unauthorized({ detail })
  return _tag === "Unavailable" ? new Unavailable({ detail }) : new ProtocolViolation({ detail })
}
