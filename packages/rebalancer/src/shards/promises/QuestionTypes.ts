/**
 * The types of questions, answers and failures of `runShards` and `testShards`. `Answers` is `never` unless each kind
 * of question has its own answer.
 */

/** The option `types`. Only its type counts: write `{} as { question: ...; answers: ... }`. */
export interface ShardTypes<Question, Answer, Failure, Answers> {
  readonly question?: Question
  /** What handlers return and streams yield. */
  readonly answer?: Answer
  /** Instead of `answer`: one type for each value of the question's field `type`. */
  readonly answers?: Answers
  /** What handlers throw. */
  readonly failure?: Failure
}

/** The questions of one kind. */
export type OfType<Question, Type> = Extract<Question, { readonly type: Type }>
