using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Journal;
using Paxi.Actors.Replicas;

namespace Paxi.Protocols.Blockchain;

/// <summary>Broadcasts this node's tip and votes once they are durable, so that no crash retracts a vote.</summary>
internal sealed class ViewPublisher(ReplicaContext context, BlockTree tree)
{
    /// <summary>Whether <see cref="LastWritten"/> still waits for the disk. At most one view does.</summary>
    private bool _isWriting;

    private bool _hasPublishedSinceTick;

    /// <summary>The last view that was given to the journal.</summary>
    public View? LastWritten { get; private set; }

    /// <summary>Does nothing while a view is being written. The next vote or tick publishes the newer one.</summary>
    public void Publish(View view)
    {
        if (_isWriting)
        {
            return;
        }

        if (view == LastWritten)
        {
            context.Links.Broadcast(view);
            return;
        }

        (LastWritten, _isWriting) = (view, true);
        var written = new Written(view, [.. tree.Ancestors(view.Votes.Precommit ?? view.Final).Reverse()]);
        context.Journal.Tell(new Persist([BlockchainJournal.Put(view.Votes)], written));
    }

    public void OnDurable(Written written)
    {
        // Nobody owns a round, so the observer sees it as one ballot that all share.
        var ballot = new Ballot(unchecked((uint)written.View.Votes.Round), context.Members[0]);
        foreach (var block in context.Observer.Watches ? written.Precommitted : [])
        {
            context.Observer.Accepted(context.Self, "", block.Id.Height, ballot, block.ToBatch());
        }

        (_isWriting, _hasPublishedSinceTick) = (false, true);
        context.Links.Broadcast(written.View);
    }

    /// <summary>Publishes the view, unless a new one went out since the last tick.</summary>
    public void OnTick(View view)
    {
        if (!_hasPublishedSinceTick)
        {
            Publish(view);
        }

        _hasPublishedSinceTick = false;
    }

    /// <summary>A journal token: a view, and the blocks that its precommit supports.</summary>
    public sealed record Written(View View, Block[] Precommitted);
}
