/** What the diagnosis keeps of a certificate. */
import { Schema } from "effect"

/** When a certificate is valid, in ms since 1970, and what for. */
export const Validity = Schema.Struct({
  fromMillis: Schema.Finite,
  toMillis: Schema.Finite,
  /** The end, as ISO 8601 text in UTC. */
  to: Schema.String,
  /** It does not name the host at which it was read. */
  isForOtherHost: Schema.optionalKey(Schema.Boolean),
  /** Its extended key usage lacks `serverAuth` or `clientAuth`. */
  lacksUsage: Schema.optionalKey(Schema.Boolean),
  /** Differs between certificates of different CAs, as far as we can tell. Absent if it signs itself. */
  signer: Schema.optional(Schema.String)
})
/** When a certificate is valid, and what for. */
export type Validity = typeof Validity.Type
