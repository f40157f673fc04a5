/** What an agent that has no plan to show says to `coterie rebalance`. */
import { Layer } from "effect"

import { serveNotThere } from "../../api/Routes.ts"
import { BalanceGroup } from "./api.ts"

/** Answers the routes with 404 and this sentence. */
export const offLayer = (detail: string) => Layer.effectDiscard(serveNotThere(BalanceGroup, detail))
