import type { Draw } from "@coterie/tools-trials/harness/randomNumbers"

const words = ["order", "paid", "by", "card", "refund", "for", "invoice", "the", "Zürich", "late", "fee", "€"] as const

/** Draws a text of 1 to `wordsMax` words. As in real texts, some characters are not ASCII. */
export const drawText = ({ below, pick }: Draw, wordsMax: number): string =>
  Array.from({ length: 1 + below(wordsMax) }, () => pick(words)).join(" ")
