/** The user's host behind a timeout and a check of each result. Every failure is a sentence that names the method. */
import type { Replica, ReplicaHost } from "@coterie/rebalancer"
import { Duration, Effect, Schema } from "effect"

import { formatDuration, httpOrigin, matching, name } from "../../../config/configValues.ts"
import type { Settings } from "../config.ts"
import { Spec } from "../messages.ts"

const replicaFields = {
  group: name(128),
  name: name(160),
  url: httpOrigin("http://10.0.0.5:2379"),
  peerAddress: matching(/^[^\s/]+:\d{1,5}$/, "host:port, such as 10.0.0.5:2380")
}

const Load = Schema.Record(Schema.String, Schema.Finite.check(Schema.isGreaterThanOrEqualTo(0)))

const Bytes = Schema.Finite.check(Schema.isGreaterThanOrEqualTo(0))

const Disk = Schema.Struct({ totalBytes: Bytes.check(Schema.isGreaterThan(0)), freeBytes: Bytes }).check(
  Schema.makeFilter(({ freeBytes, totalBytes }) =>
    freeBytes <= totalBytes ? undefined : "freeBytes exceeds totalBytes"
  )
)

const Listed = Schema.Array(
  Schema.Struct({
    ...replicaFields,
    isRunning: Schema.Boolean,
    isBroken: Schema.optional(Schema.Boolean),
    isOutdated: Schema.optional(Schema.Boolean),
    spec: Schema.optional(Spec),
    load: Schema.optional(Load),
    sizeBytes: Schema.optional(Bytes)
  })
).check(
  Schema.makeFilter((replicas) => {
    const twice = repeated(replicas.map((replica) => `${replica.name} of ${replica.group}`))
    return twice === undefined ? undefined : `${twice} is listed twice`
  })
)
export type Listed = typeof Listed.Type

/** A wrong number concerns only its own group, so it is judged later. */
const Wanted = Schema.Array(Schema.Struct({ group: name(128), replicas: Schema.Number })).check(
  Schema.makeFilter((groups) => {
    const twice = repeated(groups.map(({ group }) => group))
    return twice === undefined ? undefined : `${twice} is listed twice`
  })
)

const repeated = (names: ReadonlyArray<string>): string | undefined => {
  const seen = new Set<string>()
  return names.find((one) => seen.size === seen.add(one).size)
}

/** A call that has timed out may still be at work. Its group stays locked until it ends, or for this many timeouts. */
const timeoutsLocked = 4

export type CheckedHost = ReturnType<typeof checkedHost>

export const checkedHost = (host: ReplicaHost["Service"], settings: Settings) => {
  const call = (method: string, run: () => Promise<unknown>, timeouts = 1, hide = (text: string) => text) =>
    Effect.suspend(() => {
      const duration = Duration.times(settings().hostTimeout, timeouts)
      return Effect.timeoutOrElse(
        Effect.tryPromise({
          try: async () => run(),
          catch: (cause) =>
            `${method}() failed: ${shortened(hide(String(cause instanceof Error ? cause.message : cause)))}`
        }),
        {
          duration,
          orElse: () => Effect.fail(`${method}() did not return within ${formatDuration(duration)}`)
        }
      )
    })
  const ask = <A>(
    method: string,
    schema: Schema.Codec<A, unknown>,
    run: () => Promise<unknown>,
    timeouts = 1
  ) =>
    Effect.flatMap(call(method, run, timeouts), (result) =>
      Effect.mapError(
        Schema.decodeUnknownEffect(schema)(result),
        ({ message }) => `${method}() returned an invalid result: ${shortened(message)}`
      )
    )
  const change = (method: "destroy" | "stop") => (replica: Replica) =>
    call(method, () => host[method](only(replica)), timeoutsLocked)
  const Cpu = Schema.UndefinedOr(Schema.Finite.check(Schema.isBetween({ minimum: 0, maximum: 1 })))
  return {
    wanted: ask("wanted", Wanted, () => host.wanted()),
    list: ask("list", Listed, () => host.list()),
    cpu: ask("cpu", Cpu, async () => host.cpu?.()),
    disk: ask("disk", Schema.UndefinedOr(Disk), async () => host.disk?.()),
    prepare: (group: string, replica: string) => {
      const same = { ...replicaFields, group: Schema.Literal(group), name: Schema.Literal(replica) }
      return ask("prepare", Schema.Struct(same), () => host.prepare(group, replica), timeoutsLocked)
    },
    suppliesSettings: host.suppliesSettings === true,
    /** `hide` takes secrets out of the host's error. */
    start: (replica: Replica, how: Parameters<typeof host.start>[1], hide?: (text: string) => string) =>
      call("start", () => host.start(only(replica), how), timeoutsLocked, hide),
    stop: change("stop"),
    destroy: change("destroy")
  }
}

const only = ({ group, name, peerAddress, url }: Replica): Replica => ({ group, name, url, peerAddress })

const shortened = (text: unknown): string =>
  String(text)
    .replaceAll(/[\p{Cc}\s]+/gu, " ")
    .slice(0, 300)
