/**
 * The lines of a changelog. The default adds a commit's hash to each, and a line for every changeset of every
 * dependency.
 */

/** @param {{ summary: string }} changeset */
export const getReleaseLine = ({ summary }) => `- ${summary.trim().replaceAll(/\n(?=.)/g, "\n  ")}`

/**
 * @param {unknown} _changesets
 * @param {ReadonlyArray<{ name: string; newVersion: string }>} updated
 */
export const getDependencyReleaseLine = (_changesets, updated) =>
  updated.map(({ name, newVersion }) => `- Needs \`${name}\` ${newVersion}.`).join("\n")
