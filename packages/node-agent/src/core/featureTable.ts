/** Tables to which several features add. */

/** The entries of all features in one table. Throws if two features give different entries under one name. */
export const tableOf = <Feature extends { readonly name: string }, Entry>(
  features: ReadonlyArray<Feature>,
  table: string,
  entriesOf: (feature: Feature) => Readonly<Record<string, Entry>> | undefined
): Readonly<Record<string, Entry>> => {
  const entries = new Map<string, Entry>()
  for (const feature of features)
    for (const [name, entry] of Object.entries(entriesOf(feature) ?? {})) {
      if (entries.has(name) && entries.get(name) !== entry)
        throw new Error(`the feature ${feature.name} adds "${name}" to ${table}, which already has it`)
      entries.set(name, entry)
    }
  return Object.fromEntries(entries)
}
