/** The rules that hold for every engine. */
import type { Rule } from "@coterie/election/rules"

import { copyRules } from "./rules/copies.ts"
import { groupRules } from "./rules/groups.ts"
import { layoutRules } from "./rules/layout.ts"
import { outOfReach } from "./rules/reading.ts"
import { silent } from "./rules/silence.ts"
import type { SharedFacts } from "./sharedFacts.ts"

/** About the groups. Their findings come before the engine's own of the same level. */
export const firstRules: ReadonlyArray<Rule<SharedFacts>> = [...groupRules, ...copyRules]

/** About the members and their places. Their findings come last. */
export const lastRules: ReadonlyArray<Rule<SharedFacts>> = [silent, outOfReach, ...layoutRules]
