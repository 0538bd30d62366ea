// Package onceadmin has the queries and commands that a dashboard, an operator or a maintenance job needs. The once
// command (cmd/once) offers the operator's commands in a shell. In Go, they can also share your transaction.
//
// # Finding what needs attention
//
// An operation needs attention if it is stuck, or unfinished past its deadline. [Queries.Attention] summarizes these
// operations, and [Queries.List] returns them. [Queries.Timeline] shows an operation's history. For joins and reports,
// query the view once_operations, which package oncemigrate describes.
//
// # Retry, abandon or resolve
//
// [Commands.Retry] runs an operation again now, with the same key. Use it once you have fixed the cause. It also
// withdraws an unfinished Abandon.
//
// [Commands.Abandon] calls an operation off. Its effect may already have happened, so a worker first asks the
// provider. The operation is canceled if nothing has happened, and succeeds if the effect has. It becomes stuck if a
// step has finished and the handler has more to do, because neither outcome would be true.
//
// [Commands.Resolve] records an outcome that you have established, and is final. The handler does not run, and so
// neither do its OnCommit and OnFailure changes. Update your own tables in the same transaction.
//
// [Available] says which of these apply to an operation, so that a dashboard offers only what will be accepted.
//
// # Consent
//
// Sometimes only a person can find out whether a request has taken effect: its response was lost, for example, and the
// step has no Lookup. Retry could then repeat the effect, and Abandon could cancel an operation whose effect happens
// anyway. Both commands then need a [Consent]: the operator's statement that they have checked. It is stored with their
// name.
//
// Show the operation to the operator, and put its [Verdict.ConsentToken] in the form. The operator checks at the
// provider that no earlier request has taken effect, or still can. Then pass the submitted token as [Consent.Token].
// In a shell, "once show" prints the token, and "--consent" takes it.
//
// The operator's check covers only the requests that came before it. The token is therefore refused if the operation
// has run or changed since it was shown, or after 20 hours. Show the operation again, and check again.
//
// If you have shortened once.Step.KeyLifetime or oncestripe's KeyWindow, consent to send a request ends sooner. An
// operation that still needs to send then becomes stuck again.
//
// # Retention
//
// A finished operation is what makes a duplicate harmless, so it is kept until you purge it. [Commands.PurgeExpired]
// purges operations whose TTL has ended, such as the responses of package oncehttp. [Commands.Purge] deletes the
// operations of one kind by age.
//
// # Erasing personal data
//
// [Commands.Rewrite] redacts an operation's errors, timeline, parameters or result, and a duplicate still does not
// run. [Commands.Delete] also removes the identity and the subject, and so a duplicate runs again.
package onceadmin
