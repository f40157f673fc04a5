import { Context } from "effect"

import type { Feature } from "../Feature.ts"

/** The annotation of a flag or an argument whose values the shell can complete. */
export class Values extends Context.Service<
  Values,
  (features: ReadonlyArray<Feature>) => Promise<ReadonlyArray<string>>
>()("@coterie/node-agent/cli/help/withHelp/Values") {}
