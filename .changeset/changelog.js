/** The lines of a changelog. The default adds a commit's hash to each, and a line for every changeset of every dependency. */
export default {
  getReleaseLine: (/** @type {{ summary: string }} */ { summary }) =>
    `- ${summary.trim().replaceAll(/\n(?=.)/g, "\n  ")}`,
  getDependencyReleaseLine: (
    _changesets,
    /** @type {Array<{ name: string, newVersion: string }>} */ updated
  ) => updated.map(({ name, newVersion }) => `- Needs \`${name}\` ${newVersion}.`).join("\n")
}
