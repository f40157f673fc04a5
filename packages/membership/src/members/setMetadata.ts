/** How every layer of `Membership` takes new labels. */
import { Effect } from "effect"

import { type Membership, Metadata, MetadataInvalid } from "../Membership.ts"
import { checked } from "../platform/options.ts"

/** Announces a copy of the labels, unless they exceed the bounds. */
export const makeSetMetadata = (
  announce: (metadata: Metadata) => Effect.Effect<void>
): Membership["Service"]["setMetadata"] =>
  Effect.fn("Membership.setMetadata")(function* (metadata) {
    yield* announce({ ...(yield* checked(Metadata, MetadataInvalid, metadata)) })
  })
