/** `--ignore CODE`, which `check`, `ok-to-stop` and `restart` take. */
import { Effect } from "effect"
import { Flag } from "effect/cli"

import { Values } from "../../runtime/Values.ts"

/** The codes of all findings, for the completions. */
export const findingCodes: Values["Service"] = async (features) => {
  const { allRules } = await import("./explain/runExplain.ts")
  return (await Effect.runPromise(allRules(features))).map(({ code }) => code)
}

export const ignoreFlag = (description: string) =>
  Flag.String("ignore").pipe(
    Flag.withMetavar("CODE"),
    Flag.withDescription(`${description}; may be repeated`),
    Flag.annotate(Values, findingCodes),
    Flag.atLeast(0)
  )

/** The flag for commands that stop nodes. */
export const waiveFlag = ignoreFlag(
  "Go ahead in spite of the findings with this code, unless that could cost a majority or data"
)
