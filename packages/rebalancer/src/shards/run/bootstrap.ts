/** What shards stand on at the place that the options of `runShards` name; only the code that it needs is loaded. */
import { isIP } from "node:net"
import { hostname } from "node:os"
import process from "node:process"

import type { Election } from "@coterie/election"
import { misplaced, type Place, placeOptions, placeProblem } from "@coterie/election/internal/meetingPlace"
import { isKubernetes, kubernetesLease, type Store } from "@coterie/election/internal/openStore"
import type { Membership, PeerCalls } from "@coterie/membership"
import { formatHostPort, parseHostPort } from "@coterie/membership/internal/hostPort"
import { Time, wrongOption } from "@coterie/membership/internal/options"
import { Duration, Effect, Layer, Schema } from "effect"

import { ShardsOptions } from "../model/ShardsOptions.ts"
import type { bootstrapAmongPeers } from "./bootstrapAmongPeers.ts"
import type { bootstrapAtStore } from "./bootstrapAtStore.ts"

const {
  backpressureCpu,
  capacity,
  expect,
  handOver,
  load,
  loadsAtOnce,
  name,
  previousShards,
  shards,
  standbys,
  warmUp,
  zone
} = ShardsOptions.fields

const Port = Schema.Int.check(Schema.isBetween({ minimum: 1, maximum: 65_535 }))

/** An address as the transport takes it: port 0 stands for the port at which this process listens. */
const withPort = (address: string): string => (isIP(address) > 0 ? formatHostPort({ host: address, port: 0 }) : address)

/** A database keeps the secret itself, and a Lease must not. */
const secretProblem = (options: Place) => {
  const { plaintext, secret, store } = options
  if (!isKubernetes(store))
    return secret === undefined
      ? undefined
      : {
          path: ["secret"],
          issue: "secret is for peers and kubernetes:; any other store keeps the secret itself"
        }
  if (secret === undefined)
    return {
      path: ["secret"],
      issue:
        "secret is needed with kubernetes:, because many accounts may read a Lease; pass the same text from a Secret to every pod"
    }
  return plaintext === true ? { path: ["plaintext"], issue: "plaintext cannot be set with kubernetes:" } : undefined
}

const isOutageTime = (time: Duration.Duration, lease: Duration.Duration): boolean =>
  Duration.isGreaterThan(time, lease) && Duration.isLessThanOrEqualTo(time, Duration.days(1))

/** Where the processes meet, and which ports they open; `clusterProblem` checks how the options fit together. */
export const clusterOptions = {
  ...placeOptions,
  /**
   * How long the coordinator may be unreachable, 500 ms to 1 day. It must be the same in every process. A lost
   * process's shards start elsewhere after about twice this time, or at once if its machine proves its death. Default 4
   * s, and 15 s with `kubernetes:`.
   */
  lease: Schema.optionalKey(Time),
  /**
   * How long shards keep running while the store is down, above `lease` and up to 1 day. It must be the same in every
   * process. **After all processes were lost with their machines, no shard runs for this long.** Without it, shards
   * stop after about twice `lease`.
   */
  storeOutage: Schema.optionalKey(Time),
  /**
   * With a store: the IP address at which this process listens. Required with every store but `sqlite:`, where it is
   * 127.0.0.1.
   */
  host: Schema.optionalKey(
    Schema.String.check(Schema.makeFilter((text) => isIP(text) > 0 || "expected an IP address such as 10.0.0.1"))
  ),
  /**
   * With a store: the port for UDP and TCP. Kinds of shards in one process can share it if they have the same `self`,
   * `host` and `advertise`. Default: a free port.
   */
  port: Schema.optionalKey(Port),
  /**
   * With a store: the address of this process behind NAT, such as `203.0.113.7` or `203.0.113.7:7946`. `host` may then
   * be `0.0.0.0`.
   */
  advertise: Schema.optionalKey(
    Schema.String.check(
      Schema.makeFilter(
        (text) =>
          isIP(parseHostPort(withPort(text), 0)?.host ?? "") > 0 ||
          "expected an IP address, with or without a port, such as 203.0.113.7:7946"
      )
    )
  ),
  /**
   * A port on 127.0.0.1 for `coterie shards` and `entities`, `/metrics` and the web page. `coterie` asks at 7480 unless
   * you give it `--endpoint`. Processes and kinds of shards may share the port; one process then answers.
   */
  ops: Schema.optionalKey(Port),
  /**
   * A port on `host`, or on this peer's address, for `/health/live`, `/health/ready` and `/metrics`. Kinds of shards
   * may share it.
   */
  probes: Schema.optionalKey(Port)
}

/** A cluster's name and its checked options. */
export type ClusterPlace = Schema.Struct<typeof clusterOptions>["Type"] & { readonly name: string }

/** What is wrong with the options together, if anything. */
export const clusterProblem = (options: ClusterPlace) => {
  const problem = placeProblem(options)
  if (problem !== undefined) return problem
  const { host, store, storeOutage } = options
  if (store === undefined) {
    if (storeOutage !== undefined) return { path: ["storeOutage"], issue: "storeOutage is for a store, not for peers" }
    return misplaced(options, ["host", "port", "advertise"], "a store; a peer listens at its URL")
  }
  if (storeOutage !== undefined && !isOutageTime(storeOutage, leaseOf(options)))
    return wrongOption(options, "storeOutage", "must be longer than lease, and 1 day at most")
  const aboutSecret = secretProblem(options)
  if (aboutSecret !== undefined) return aboutSecret
  if ((typeof store === "string" && store.trim().startsWith("sqlite:")) || host !== undefined) return undefined
  return {
    path: ["host"],
    issue: "host is needed with this store: the IP address at which the other processes reach this one"
  }
}

/** Where the processes meet, and what they run shards of. */
export const RunOptions = Schema.Struct({
  ...clusterOptions,
  name,
  shards,
  previousShards,
  capacity,
  load,
  backpressureCpu,
  expect,
  handOver,
  standbys,
  zone,
  warmUp,
  loadsAtOnce
}).check(Schema.makeFilter(clusterProblem))
/** The options with every default filled in. */
export type RunOptions = typeof RunOptions.Type

/** The option `lease`, or its default at this place. */
const leaseOf = ({ lease, store }: { readonly lease?: Duration.Duration; readonly store?: Store }): Duration.Duration =>
  lease ?? (isKubernetes(store) ? kubernetesLease : Duration.seconds(4))

/** A port, a file or the store cannot be opened, or the store shows that an option is wrong. */
export type BootstrapFailure = Layer.Error<ReturnType<typeof bootstrapAmongPeers | typeof bootstrapAtStore>>

/** How often a process renews its shards' leases. */
export const intervalOf = (options: ClusterPlace): Duration.Duration => Duration.divideUnsafe(leaseOf(options), 4)

/** Meets the other processes. */
export const bootstrap = (options: ClusterPlace): Layer.Layer<Election | Membership | PeerCalls, BootstrapFailure> =>
  Layer.unwrap(choose(options))

const choose = (
  options: ClusterPlace
): Effect.Effect<Layer.Layer<Election | Membership | PeerCalls, BootstrapFailure>> => {
  const { advertise, host = "127.0.0.1", name, peers, plaintext, port = 0, secret, stateFile } = options
  const { self = `${hostname()}-${process.pid}`, store = "" } = options
  const lease = leaseOf(options)
  if (peers !== undefined && stateFile !== undefined) {
    return Effect.map(
      Effect.promise(() => import("./bootstrapAmongPeers.ts")),
      ({ bootstrapAmongPeers }) => bootstrapAmongPeers({ name, self, peers, stateFile, lease, plaintext, secret })
    )
  }
  return Effect.map(
    Effect.promise(() => import("./bootstrapAtStore.ts")),
    ({ bootstrapAtStore }) =>
      bootstrapAtStore({
        store,
        name,
        self,
        host,
        port,
        advertise: advertise === undefined ? undefined : withPort(advertise),
        lease,
        storeOutage: options.storeOutage,
        plaintext,
        secret
      })
  )
}
