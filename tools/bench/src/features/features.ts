import type { Feature } from "./Comparison.ts"

/** The features by the name that `--scenario` takes. Each process loads only its own. */
export const features = {
  calls: () => import("./comparisons/calls.ts"),
  streams: () => import("./comparisons/streams.ts"),
  reads: () => import("./comparisons/reads.ts"),
  entities: () => import("./comparisons/entities.ts"),
  stored: () => import("./comparisons/stored.ts"),
  leadership: () => import("./comparisons/leadership.ts"),
  crashes: () => import("./comparisons/crashes.ts"),
  jobs: () => import("./comparisons/jobs.ts"),
  membership: () => import("./comparisons/membership.ts"),
  plans: () => import("./comparisons/plans.ts"),
  tests: () => import("./comparisons/tests.ts"),
  agent: () => import("./comparisons/agent.ts")
} satisfies Readonly<Record<string, () => Promise<{ readonly feature: Feature }>>>

export type FeatureName = keyof typeof features
