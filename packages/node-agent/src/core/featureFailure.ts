/** An error whose first line names the feature that has thrown. `what` is, for example, "failed to start". */
export const featureFailure = (feature: string, what: string, thrown: unknown): Error => {
  const reason = thrown instanceof Error ? thrown.message || thrown.name : String(thrown)
  return new Error(`the feature ${feature} ${what}: ${reason}`, { cause: thrown })
}
