/** The tables of docs/reference/tables.md come from the features' declarations. */
import { expect, it } from "@effect/vitest"
import { Effect } from "effect"

import { builtInFeatures } from "../../src/features/builtIn.ts"
import { loadCatalog } from "../../src/features/sql/catalog.ts"
import { plain, referencePage, table, withGeneratedPart } from "./generatedPart.ts"

const page = referencePage("tables.md")

it("the page of tables says what the SQL console says", async () => {
  const { tables } = await Effect.runPromise(loadCatalog(builtInFeatures))
  const paragraphs = [
    "## All tables",
    ...tables
      .toSorted((a, b) => (a.name < b.name ? -1 : 1))
      .flatMap(({ columns, comment, name }) => [
        `### \`${name}\``,
        `${plain(comment)}.`,
        table(
          ["column", "type", "meaning"],
          columns.map((column) => [`\`${column.name}\``, column.type, plain(column.comment)])
        )
      ])
  ]
  await expect(withGeneratedPart(page, paragraphs)).toMatchFileSnapshot(page)
})
