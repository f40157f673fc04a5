/**
 * `LeaseStore` in etcd 3.4 or newer, through its JSON gateway. A lease is a key whose version is `seq`, and whose
 * create revision plus an offset is the epoch.
 *
 * The key is not attached to an etcd lease: a slow former etcd leader may revoke the leases of live holders (etcd
 * #15247), which would cause two leaders. So the key outlives its holder, and contenders measure expiry by their own
 * clocks, as in every store. The user needs permission to read and write the keys under `prefix`.
 *
 * Each takeover raises the offset until the epoch has reached the clock. `leaseCompare` cannot know the offset, so a
 * key beside the lease holds such an epoch for as long as the lease exists.
 *
 * A lease that has had a holder without an offset stays without one. A process of 2.0 may still take it, and its
 * `leaseCompare` works only while the epoch is the revision.
 */
import { checkOptions, duration, timeProblem, withDefault } from "@coterie/membership/internal/options"
import { Effect, Layer, Schema } from "effect"

import { EtcdAuth } from "../../engines/etcd/EtcdOptions.ts"
import { EngineOrigin, EngineTls } from "../../engines/optionFields.ts"
import { millisTermMin } from "../../leadership/core/clockTerm.ts"
import { type Holder, LeaseStore, type TakeOver } from "../LeaseStore.ts"
import { makeStoreCall } from "../storeCall.ts"
import { makeEtcdGateway } from "./etcdGateway.ts"
import { wasHeld } from "./etcdHistory.ts"
import {
  encodeKey,
  encodeNoteKey,
  encodeText,
  encodeValue,
  epochIs,
  type EtcdCompare,
  holderIs,
  textIs,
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
  /** The timeout of a call to the store, which takes a few requests. Default 2 s. */
  timeout: duration("2 seconds")
}).check(Schema.makeFilter((options) => timeProblem(options)))

/** Keeps leases in etcd. An invalid option is a defect (`OptionInvalid`). The layer starts even if the cluster is down. */
export const layerEtcd = (options: (typeof EtcdLeaseOptions)["~type.make.in"]): Layer.Layer<LeaseStore> =>
  Layer.effect(LeaseStore, Effect.flatMap(checkOptions("store/etcd", EtcdLeaseOptions, options), make))

/**
 * Returns a condition for an etcd transaction, which is true while the lease is held with the epoch `token`. Put it
 * under `compare`, and a deposed leader's transaction does nothing. `prefix` is the one in the store's options.
 */
export const leaseCompare = (name: string, token: number, prefix: string = defaultPrefix): EtcdCompare =>
  token < millisTermMin ? epochIs(encodeKey(prefix, name), token) : textIs(tokenKeyOf(prefix, name), String(token))

const tokenKeyOf = (prefix: string, name: string): string => encodeNoteKey(prefix, name, "fencing-token")

const make = Effect.fnUntraced(function* (options: typeof EtcdLeaseOptions.Type) {
  const during = makeStoreCall("etcd", options.timeout)
  const gateway = yield* makeEtcdGateway(options)
  const { prefix } = options
  const keyOf = (name: string) => encodeKey(prefix, name)
  const offsetKeyOf = (name: string) => encodeNoteKey(prefix, name, "epoch-offset")
  /** By name: the last epochs that were read or taken, newest first. A late response must not displace the current one. */
  const seen = new Map<string, ReadonlyArray<{ readonly epoch: number; readonly offset: number }>>()
  const offsetOf = (name: string, epoch: number) => seen.get(name)?.find((known) => known.epoch === epoch)?.offset
  const remember = (name: string, epoch: number, offset: number) => {
    if (offsetOf(name, epoch) !== offset) seen.set(name, [{ epoch, offset }, ...(seen.get(name) ?? []).slice(0, 3)])
  }
  const revisionIs = (name: string, epoch: number) => epochIs(keyOf(name), epoch - (offsetOf(name, epoch) ?? 0))
  const heldBy = (name: string, { epoch, holder }: Holder) => [
    revisionIs(name, epoch),
    ...holderIs(keyOf(name), holder)
  ]
  const remove = (name: string, conditions: ReadonlyArray<EtcdCompare>) =>
    Effect.map(
      gateway.change(keyOf(name), { [keyOf(name)]: undefined, [tokenKeyOf(prefix, name)]: undefined }, conditions),
      (revision) => revision !== undefined
    )

  const read = (name: string) =>
    Effect.map(gateway.read(keyOf(name)), (found) => {
      if (found !== undefined) remember(name, found.lease.epoch, found.offset)
      return found?.lease
    })

  /** Whether a lease that has no stored offset gets one. */
  const shifts = Effect.fnUntraced(function* (name: string, { epochMin, epochsAbove = 0 }: TakeOver, revision: number) {
    if (epochsAbove - revision > takeoversMax) return true
    const [last] = seen.get(name) ?? []
    if (last !== undefined) return last.offset > 0
    return epochMin >= millisTermMin && !(yield* wasHeld(gateway, { name, prefix, revision }))
  })

  /** An existing key is deleted first, so that the new one gets its own create revision. All steps are conditional. */
  const takeOver = Effect.fnUntraced(function* (name: string, claim: TakeOver) {
    const { epochMin, epochsAbove = 0, from, holder, ttlMillis } = claim
    const key = keyOf(name)
    const [stored, revision] = yield* gateway.readNoteAndRevision(offsetKeyOf(name))
    const isShifted = stored !== undefined || (yield* shifts(name, claim, revision))
    const least = Math.max(epochMin, epochsAbove + 1, millisTermMin)
    const offset = isShifted ? Math.max(Number(stored?.text ?? 0), least - (revision + 1)) : 0
    if (from !== undefined && !(yield* remove(name, [revisionIs(name, from.epoch), versionIs(key, from.seq)])))
      return undefined

    const values = {
      [key]: encodeValue(holder, ttlMillis, offset),
      [tokenKeyOf(prefix, name)]: undefined,
      ...(isShifted && { [offsetKeyOf(name)]: encodeText(String(offset)) })
    }
    const isAsRead = versionIs(offsetKeyOf(name), stored?.version ?? 0)
    const created = yield* gateway.change(key, values, [epochIs(key, 0), isAsRead])
    if (created === undefined) return undefined
    const epoch = created + offset
    remember(name, epoch, offset)
    if (epoch < millisTermMin) return epoch
    const token = { [tokenKeyOf(prefix, name)]: encodeText(String(epoch)) }
    return (yield* gateway.change(key, token, heldBy(name, { holder, epoch }))) === undefined ? undefined : epoch
  })

  return LeaseStore.of({
    system: "etcd",
    read: (name) => read(name).pipe(during("read")),
    takeOver: (name, claim) => takeOver(name, claim).pipe(during("takeOver")),
    renew: (name, by) => Effect.suspend(() => gateway.touch(keyOf(name), heldBy(name, by))).pipe(during("renew")),
    release: (name, by) => Effect.suspend(() => remove(name, heldBy(name, by))).pipe(during("release")),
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

/** A smaller gap is closed by taking the lease again and again, which keeps the `leaseCompare` of 2.0 working. */
const takeoversMax = 1000
