import { listed } from "@coterie/election/rules"
import { Effect } from "effect"

import { usageError } from "../../cli/exit.ts"
import { allKinds } from "../../direct/contact/readEndpoints.ts"
import type { Feature } from "../../Feature.ts"
import { unknownCodes } from "../../runtime/status/knownRules.ts"

/** Fails with exit code 2 if `--ignore` names a code that no rule has. */
export const requireKnownCodes = Effect.fnUntraced(function* (
  features: ReadonlyArray<Feature>,
  codes: ReadonlyArray<string>
) {
  const unknown = yield* unknownCodes(features, Object.values(allKinds(features)), codes)
  if (unknown.length > 0)
    return yield* usageError(`--ignore: no finding has the code ${listed(unknown, "or")}; coterie explain lists all`)
})
