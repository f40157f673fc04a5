/** What the API answers about keys; see `responses.ts` for the conventions. Keys themselves are in no answer. */
import { HeldKey, MemberState } from "@coterie/membership"
import { Schema } from "effect"
import { HttpApiError } from "effect/http-api"

/** The ring of one member. */
const RingReport = Schema.Struct({
  node: Schema.String,
  state: MemberState,
  /** Absent for a member that is dead or did not answer. */
  keys: Schema.optional(Schema.Array(HeldKey)),
  /** Why there are no keys, or why the change was not made. */
  detail: Schema.optional(Schema.String)
})

const head = {
  /** The node that answers. */
  node: Schema.String,
  asOf: Schema.String,
  /** Every live member answered, and did what was asked. */
  complete: Schema.Boolean,
  /** All members that have not left, by id. */
  rings: Schema.Array(RingReport)
}

export const KeyringReport = Schema.Struct({ schema: Schema.Literal("keyring/v1"), ...head })
export type KeyringReport = typeof KeyringReport.Type

/** What became of a change of all rings. */
export const KeyringChangeReport = Schema.Struct({
  schema: Schema.Literal("keyring-change/v1"),
  action: Schema.Literals(["install", "use", "remove"]),
  keyId: Schema.String,
  ...head
})
export type KeyringChangeReport = typeof KeyringChangeReport.Type

/** The change would lock a member out; nothing was changed. */
export class KeyChangeRefused extends HttpApiError.Problem<KeyChangeRefused>()("KeyChangeRefused", {
  type: "urn:coterie:key-change-refused",
  status: 409,
  title: "The key change was refused"
}) {}
