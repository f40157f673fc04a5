/** The rules that hold for every engine. */
import type { Rule } from "@coterie/election/rules"

import { groupRules } from "./rules/groups.ts"
import { layoutRules } from "./rules/layout.ts"
import { outOfReach } from "./rules/reading.ts"
import { replicaRules } from "./rules/replicas.ts"
import { unreachable } from "./rules/unreachable.ts"
import type { SharedFacts } from "./sharedFacts.ts"

/** About the groups. Their findings come before the engine's own of the same level. */
export const firstRules: ReadonlyArray<Rule<SharedFacts>> = [...groupRules, ...replicaRules]

/** About the members and their places. Their findings come last. */
export const lastRules: ReadonlyArray<Rule<SharedFacts>> = [unreachable, outOfReach, ...layoutRules]
