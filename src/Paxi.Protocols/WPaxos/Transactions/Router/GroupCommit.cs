using Paxi.Actors.Replicas;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Commits a group of clients' transactions whose objects are all reserved (rules 1 and 2 in TransactionMessages.cs).
/// <code>
/// Reading → a joint round → Closing   the learner's dry run gives the changes and the results
/// Closing                             the transaction is refused
/// </code>
/// </summary>
internal sealed class GroupCommit(
    IAttemptHost host, RouterContext router, RunningAttempts attempts, JointRounds rounds, ClientTransactions clients)
{
    /// <summary>The number of transactions that were committed.</summary>
    public long Committed { get; private set; }

    public void Begin(ClientTransaction group)
    {
        if (group.Requests is [{ Refusal: { } reason } refused])
        {
            // A refusal must be decided, because another attempt may have taken effect, or could still do so.
            group.Step = new TransactionStep.Closing();
            var refusal = GroupShares.Refusal(IdOf(group), group.Places(after: 1)[0], reason);
            attempts.Propose(group, 0, refused.Request.Batch, refusal);
            return;
        }

        var commands = Array.ConvertAll(group.Requests, static one => (one.Objects, one.Request.Batch));
        var query = new GroupQuery(IdOf(group), group.Places(after: 0), GroupShares.MaxStateBytes, commands)
        {
            HasCopies = Array.Exists(group.Requests, static one => one.Request.MayBeCopy),
        };
        attempts.AskLearner(group, new Reading(), query);
    }

    public void OnGroupTried(GroupTried tried)
    {
        if (attempts.Find(tried.Number) is not ClientTransaction { Step: Reading } group)
        {
            return;
        }

        // If not even the first transaction was executed, it stays, and is refused.
        clients.Shorten(group, Math.Max(tried.Count, 1));
        var parts = GroupShares.Parts(IdOf(group), group.Places(after: 1), tried);
        if ((tried.Refusal ?? GroupShares.ExplainOversize(parts)) is { } reason)
        {
            host.End(group);
            clients.Admit(group.Requests[0].RefusedFor(reason));
            return;
        }

        group.Id = IdOf(group);
        group.Results = tried.Results;
        rounds.Begin(group, parts, GroupShares.Name(group.Requests));
    }

    /// <summary>Call this for each decided proposal of the group.</summary>
    public void OnDecided(ClientTransaction group)
    {
        if (group.Undecided.Count > 0)
        {
            return;
        }

        // A refusal has no joint round. The learner answers it when it executes it.
        if (group.Round is not null)
        {
            Answer(group);
            clients.DelayNextGroup(group);
        }

        host.End(group);
    }

    /// <summary>The learner sends the results, after it has executed the parts.</summary>
    private void Answer(ClientTransaction group)
    {
        Committed += group.Requests.Length;
        var primary = group.Places(after: 1)[0];
        attempts.TellLearnerAtFlush(new Executed(primary.Slot, primary.Ballot, primary.Slot, group.Results));
    }

    private TransactionId IdOf(ClientTransaction group) => new(router.Start, group.Number);

    /// <summary>The learner must report the dry run.</summary>
    private sealed record Reading : TransactionStep
    {
        public override bool MayRetry => true;
    }
}
