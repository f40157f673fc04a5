/**
 * `LeaseStore` in etcd 3.4 or newer, through its JSON gateway. A lease is a key whose create revision is the epoch and
 * whose version is `seq`.
 *
 * The key is not attached to an etcd lease: a slow former etcd leader may revoke the leases of live holders (etcd
 * #15247), which would cause two leaders. So the key outlives its holder, and contenders measure expiry by their own
 * clocks, as in every store. The user needs permission to read and write the keys under `prefix`.
 *
 * Epochs don't follow the clock here, because `leaseCompare` needs the revision. After a move from voters, whose terms
 * are far above any revision, a second key holds an offset that is added to the revisions.
 */
import { checkOptions, duration, timeProblem, withDefault } from "@coterie/membership/internal/options"
import { Effect, Layer, Schema } from "effect"

import { EtcdAuth } from "../../engines/etcd/EtcdOptions.ts"
import { EngineOrigin, EngineTls } from "../../engines/optionFields.ts"
import { type Holder, type LeaseNote, LeaseStore, type TakeOver } from "../LeaseStore.ts"
import { makeStoreCall } from "../storeCall.ts"
import { makeEtcdGateway } from "./etcdGateway.ts"
import {
  encodeKey,
  encodeNoteKey,
  encodeText,
  encodeValue,
  epochIs,
  type EtcdCompare,
  holderIs,
  versionIs
} from "./etcdLease.ts"

export { type EtcdCompare } from "./etcdLease.ts"

const defaultPrefix = "coterie/lease/"

/** Options of the store in `@coterie/election/store/etcd`. */
export const EtcdLeaseOptions = Schema.Struct({
  /** The client URLs of 1 to 32 members. When one fails, the store uses the next. */
  urls: Schema.NonEmptyArray(EngineOrigin).check(Schema.isMaxLength(32)),
  /** The credentials, if authentication is enabled. */
  auth: Schema.optionalKey(EtcdAuth),
  /** TLS for `https` URLs. */
  tls: Schema.optionalKey(EngineTls),
  /** The prefix of the keys, 1 to 256 characters. Default `coterie/lease/`. */
  prefix: withDefault(Schema.NonEmptyString.check(Schema.isMaxLength(256)), defaultPrefix),
  /** The timeout of a call to the store, which takes up to two requests. Default 2 s. */
  timeout: duration("2 seconds")
}).check(Schema.makeFilter((options) => timeProblem(options)))

/** Keeps leases in etcd. An invalid option is a defect (`OptionInvalid`). The layer starts even if the cluster is down. */
export const layerEtcd = (options: (typeof EtcdLeaseOptions)["~type.make.in"]): Layer.Layer<LeaseStore> =>
  Layer.effect(LeaseStore, Effect.flatMap(checkOptions("store/etcd", EtcdLeaseOptions, options), make))

/**
 * Returns a condition for an etcd transaction, which is true while the lease is held with the epoch `token`. Put it
 * under `compare`, and a deposed leader's transaction does nothing. `prefix` is the one in the store's options. It is
 * never true for a lease whose epochs a large `termsAbove` has shifted.
 */
export const leaseCompare = (name: string, token: number, prefix: string = defaultPrefix): EtcdCompare =>
  epochIs(encodeKey(prefix, name), token)

const make = Effect.fnUntraced(function* (options: typeof EtcdLeaseOptions.Type) {
  const during = makeStoreCall("etcd", options.timeout)
  const gateway = yield* makeEtcdGateway(options)
  const keyOf = (name: string) => encodeKey(options.prefix, name)
  /** By name: the offset of the lease as last read or taken, and the key that has the offset of the next one. */
  const offsets = new Map<string, number>()
  const shifts = new Map<string, LeaseNote | undefined>()
  const revisionIs = (name: string, epoch: number) => epochIs(keyOf(name), epoch - (offsets.get(name) ?? 0))
  const heldBy = (name: string, { epoch, holder }: Holder) => [
    revisionIs(name, epoch),
    ...holderIs(keyOf(name), holder)
  ]
  const shiftKeyOf = (name: string) => encodeNoteKey(options.prefix, name, "epoch-offset")

  const read = (name: string) =>
    Effect.map(gateway.read(keyOf(name)), (found) => {
      if (found !== undefined) offsets.set(name, found.offset)
      return found?.lease
    })

  /** Most leases have no offset, so it is read only after an attempt has failed. */
  const create = Effect.fnUntraced(function* (name: string, { holder, ttlMillis }: TakeOver) {
    for (;;) {
      const { text = "0", version = 0 } = shifts.get(name) ?? {}
      const value = encodeValue(holder, ttlMillis, Number(text))
      const revision = yield* gateway.create(keyOf(name), value, [versionIs(shiftKeyOf(name), version)])
      if (revision !== undefined) {
        offsets.set(name, Number(text))
        return revision + Number(text)
      }
      shifts.set(name, yield* gateway.readNote(shiftKeyOf(name)))
      if ((shifts.get(name)?.version ?? 0) === version) return undefined
    }
  })

  /** An existing key is deleted first, so that the new one gets its own create revision. Both steps are conditional. */
  const takeOver = Effect.fnUntraced(function* (name: string, claim: TakeOver) {
    const { epochsAbove = 0, from, holder } = claim
    if (from !== undefined) {
      const removed = yield* gateway.remove(keyOf(name), [
        revisionIs(name, from.epoch),
        versionIs(keyOf(name), from.seq)
      ])
      if (!removed) return undefined
    }
    const epoch = yield* create(name, claim)
    if (epoch !== undefined && epochsAbove - epoch > takeoversMax)
      yield* gateway.write(shiftKeyOf(name), encodeText(String(epochsAbove)), heldBy(name, { holder, epoch }))
    return epoch
  })

  return LeaseStore.of({
    system: "etcd",
    read: (name) => read(name).pipe(during("read")),
    takeOver: (name, claim) => takeOver(name, claim).pipe(during("takeOver")),
    renew: (name, by) => Effect.suspend(() => gateway.touch(keyOf(name), heldBy(name, by))).pipe(during("renew")),
    release: (name, by) => Effect.suspend(() => gateway.remove(keyOf(name), heldBy(name, by))).pipe(during("release")),
    notes: {
      read: (name, note) => gateway.readNote(encodeNoteKey(options.prefix, name, note)).pipe(during("readNote")),
      write: (name, note, { by, from, text }) => {
        const key = encodeNoteKey(options.prefix, name, note)
        const write = () => gateway.write(key, encodeText(text), [versionIs(key, from), ...heldBy(name, by)])
        return Effect.suspend(write).pipe(during("writeNote"))
      }
    },
    survivesRestarts: true
  })
})

/** A smaller gap is closed by taking the lease again and again, which keeps `leaseCompare` working. */
const takeoversMax = 1000
