import type { Command } from "effect/cli"

/** The path of this command and of every listed command below it, sorted by name. */
export const pathsOf = ({ name, subcommands }: Command.Command.Any): Array<Array<string>> => [
  [name],
  ...subcommands
    .flatMap(({ commands }) => commands)
    .filter(({ unlisted }) => !unlisted)
    .toSorted((a, b) => (a.name < b.name ? -1 : 1))
    .flatMap((command) => pathsOf(command).map((path) => [name].concat(path)))
]
