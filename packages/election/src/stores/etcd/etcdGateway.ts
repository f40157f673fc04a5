/** The few requests to etcd that leases are made of, sent to one member after the other as they fail. */
import { Array, type Duration, Effect } from "effect"

import { ProtocolViolation, Unauthorized, Unavailable } from "../../ConsensusGroups.ts"
import { makeEngineHttp, type Silence } from "../../engines/EngineHttp.ts"
import { type EtcdRefused, makeEtcdClient } from "../../engines/etcd/EtcdClient.ts"
import type { EtcdAuth } from "../../engines/etcd/EtcdOptions.ts"
import type { EngineTls } from "../../engines/optionFields.ts"
import type { Lease } from "../../strategies/lease/core/leaseContenderState.ts"
import { makeEndpoints } from "../endpoints.ts"
import type { LeaseNote, LeaseStoreError } from "../LeaseStore.ts"
import { epochIs, type EtcdCompare, leaseIn, noteIn, readRange, readTransaction } from "./etcdLease.ts"

type Failure = LeaseStoreError["reason"]

type Route = "/v3/kv/range" | "/v3/kv/txn"

/** Requests to etcd; keys and values in base64. */
export interface EtcdGateway {
  /** The lease as of now, linearizable. */
  read(key: string): Effect.Effect<Lease | undefined, Failure>
  /** The note as of now, linearizable. */
  readNote(key: string): Effect.Effect<LeaseNote | undefined, Failure>
  /** Creates the key unless it is there; returns its create revision. */
  create(key: string, value: string): Effect.Effect<number | undefined, Failure>
  /** Writes the key as it is, so that its version rises; false, and nothing done, unless the conditions hold. */
  touch(key: string, conditions: ReadonlyArray<EtcdCompare>): Effect.Effect<boolean, Failure>
  /** Writes the key; false, and nothing done, unless the conditions hold. */
  write(key: string, value: string, conditions: ReadonlyArray<EtcdCompare>): Effect.Effect<boolean, Failure>
  /** Deletes the key; false, and nothing done, unless the conditions hold. */
  remove(key: string, conditions: ReadonlyArray<EtcdCompare>): Effect.Effect<boolean, Failure>
}

/** Makes the requests of one user to the members of one cluster. */
export const makeEtcdGateway = Effect.fnUntraced(function* (options: {
  readonly urls: readonly [string, ...ReadonlyArray<string>]
  readonly auth?: EtcdAuth | undefined
  readonly tls?: EngineTls | undefined
  readonly timeout: Duration.Duration
}) {
  const http = yield* makeEngineHttp({ engine: "etcd", responseBytesMax: 65_536, hasFixedNodes: true })
  const { auth, timeout, tls, urls } = options
  const member = (origin: string) => ({ origin, client: makeEtcdClient<Route>(http, { origin, auth, tls }) })
  const atMember = makeEndpoints(Array.map(urls, member))
  const ask = (path: Route, body: Readonly<Record<string, unknown>>): Effect.Effect<string, Failure> =>
    atMember(({ client, origin }) => client.ask(origin, { path, body, timeout, needsLeader: true })).pipe(
      Effect.mapError(failureOf)
    )
  /** The revision that the change made, or undefined when a condition did not hold. */
  const change = (compare: ReadonlyArray<EtcdCompare>, operation: Readonly<Record<string, unknown>>) =>
    ask("/v3/kv/txn", { compare, success: [operation] }).pipe(
      Effect.flatMap(readTransaction),
      Effect.map(({ header, succeeded }) => (succeeded === true ? header.revision : undefined))
    )
  const isDone = Effect.map((revision: number | undefined) => revision !== undefined)

  const range = (key: string) => Effect.flatMap(ask("/v3/kv/range", { key }), readRange)

  return {
    read: (key) => Effect.flatMap(range(key), leaseIn),
    readNote: (key) => Effect.map(range(key), noteIn),
    create: (key, value) => change([epochIs(key, 0)], { request_put: { key, value } }),
    touch: (key, conditions) => isDone(change(conditions, { request_put: { key, ignore_value: true } })),
    write: (key, value, conditions) => isDone(change(conditions, { request_put: { key, value } })),
    remove: (key, conditions) => isDone(change(conditions, { request_delete_range: { key } }))
  } satisfies EtcdGateway
})

const failureOf = (error: EtcdRefused | Silence): Failure => {
  if (error._tag !== "EtcdRefused") return error
  const { _tag, detail } = error.failure
  if (_tag === "Unauthorized" || _tag === "TokenRefused") return new Unauthorized({ detail })
  return _tag === "Unavailable" ? new Unavailable({ detail }) : new ProtocolViolation({ detail })
}
