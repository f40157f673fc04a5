import { ConsensusGroups } from "@coterie/election"
import { Context, Duration, Effect, Layer } from "effect"

import { membersOf, timing, userOf } from "../../../../../election/test/support/membersDrivers.ts"
import { layerNatsMembers } from "../../../../src/engines/nats/driver/members.ts"
import { layerNats, type NatsHooks, type NatsOptions } from "../../../../src/engines/nats/driver/nats.ts"

/** Options as a caller writes them. */
export type Options = (typeof NatsOptions)["~type.make.in"]

/** Deadlines that a test can wait for, and that a busy machine keeps. */
const shortTimeouts = {
  statusTimeout: Duration.seconds(6),
  probeTimeout: Duration.seconds(6),
  transferTimeout: Duration.seconds(3),
  verifyWindow: Duration.millis(1500),
  verifyInterval: Duration.millis(10)
} satisfies Partial<Options>

/** The driver of NATS has every optional member of the port. */
type NatsDriver = {
  readonly [K in keyof ConsensusGroups["Service"]]-?: NonNullable<ConsensusGroups["Service"][K]>
}

/** A driver beside one server; it ends with the scope. */
export const driverAt = (url: string, options: Partial<Options> = {}, hooks?: NatsHooks) =>
  Effect.map(
    Layer.build(layerNats({ ...shortTimeouts, ...options, url }, hooks)),
    (context) => Context.get(context, ConsensusGroups) as NatsDriver
  )

/** The driver of members beside one server; it ends with the scope. */
export const membersAt = (url: string, more: object = {}) =>
  membersOf(layerNatsMembers({ url, system: userOf("sys"), ...timing, ...more }))
