/** All rules of NATS. */
import type { Rule } from "@coterie/election/rules"

import type { NatsFacts } from "../facts.ts"
import { apiRules } from "./api.ts"
import { certificateRules } from "./certificates.ts"
import { consumerRules } from "./consumers.ts"
import { durabilityRules } from "./durability.ts"
import { unhealthy } from "./health.ts"
import { limitRules } from "./limits.ts"
import { linkRules } from "./links.ts"
import { membershipRules } from "./membership.ts"
import { replicaRules } from "./replicas.ts"
import { settingRules } from "./settings.ts"
import { spaceRules } from "./space.ts"
import { streamRules } from "./streams.ts"

/** Findings of one level are shown in this order. */
export const natsRules: ReadonlyArray<Rule<NatsFacts>> = [
  ...certificateRules,
  ...linkRules,
  ...apiRules,
  ...membershipRules,
  unhealthy,
  ...spaceRules,
  ...limitRules,
  ...streamRules,
  ...replicaRules,
  ...consumerRules,
  ...settingRules,
  ...durabilityRules
]
