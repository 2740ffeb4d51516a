using Akka.Actor;

namespace Paxi.Actors.Epochs;

/// <content>Each replica tells the others which epoch it knows, and whoever is behind is told the newest.</content>
public sealed partial class EpochsActor
{
    /// <summary>Of so many beats that are due, one is sent when nothing changes.</summary>
    private const int BeatsAtRest = 20;

    /// <summary>How often in a beat interval a peer is told of the same epoch.</summary>
    private const int NoticesABeat = 4;

    private readonly EpochPeers _peers = new();
    private long _beats;

    /// <summary>
    /// The epoch that heartbeats report. The steps of a change of the voters rely on it, so there it must be on disk.
    /// </summary>
    private long Reported =>
        !IsNew && _kept is { } kept && (kept.IsJoint || _epoch.IsJoint || !kept.Voters.SequenceEqual(_epoch.Voters))
            ? kept.Number
            : Number;

    /// <summary>Always while something is under way here, else now and then.</summary>
    private void OnBeatDue()
    {
        var isRest = ++_beats % BeatsAtRest == 0;
        ForgivePause();
        if (isRest || _options.RemovesUnreachable || KeepsLineup || _epoch.IsJoint || _change is not null || IsNew || !_epoch.Voters.Contains(_self))
        {
            Beat(identifies: isRest);
        }

        if (isRest)
        {
            TellConfigured();
        }

        foreach (var voter in _removal.ToAsk(_peers))
        {
            SendBeat(voter, identifies: true, asks: true);
        }

        AskNeverJoined();
        AskForSeat();
        GoOnAsking(isDue: true);
        RemoveUnreachable();
        GoOn();
    }

    /// <param name="identifies">With who this is: one without a vote always says so, since it gets one for the journal that is heard; for the others now and then is enough.</param>
    private void Beat(bool identifies = true)
    {
        _peers.Note(_self, Reported, IsDurablySynced, Now);
        _pulses.Add(Now);
        foreach (var member in _epoch.Members)
        {
            SendBeat(member, identifies || IsNew || !_epoch.Voters.Contains(_self));
        }
    }

    private void SendBeat(ReplicaId to, bool identifies, bool asks = false)
    {
        if (KeepsLineup && _context.UnderRepair.Value)
        {
            Send(to, new EpochRepairing(_self));
        }

        Send(to, new EpochBeat(_self, Reported, IsDurablySynced) { Missed = Missed() });
        if (KeepsLineup)
        {
            Send(to, PulseTo(to));
        }

        if (_isNamed && identifies)
        {
            if (_rivals.Contains(to))
            {
                Send(to, Summary());
            }

            Send(to, Identity() with { Asks = asks });
        }
    }

    private void OnBeat(EpochBeat beat)
    {
        if (beat.From == _self)
        {
            return;
        }

        _peers.Note(beat.From, beat.Number, beat.IsSynced, Now);
        _actingHeard = beat.Number > 0 ? Now : _actingHeard;
        _removal.Check(_peers);
        Hear(beat);
        OnOther(beat.From, beat.Number);
        GoOn();
    }

    private void OnOther(ReplicaId peer, long number)
    {
        if (number < Number)
        {
            Tell(peer);
        }
        else if (number > Number && MayAsk(peer))
        {
            Send(peer, new EpochBeat(_self, Reported, IsDurablySynced));
        }
    }

    /// <summary>
    /// A replaced journal reports epoch 0, while its envelopes carry the last epoch that it acted in. A peer in an
    /// earlier epoch of another cluster then takes it to be ahead, and the two would ask each other without end.
    /// </summary>
    private bool MayAsk(ReplicaId peer) =>
        !IsNew || !_holdsEpoch || _peers.TryTell(peer, 0, Now, _options.BeatInterval / NoticesABeat);

    /// <summary>
    /// Not again at once. Two replicas whose disks are slow know the epoch and do not act in it yet, each in another one before it; the envelope in which one tells the other would be answered in the same way,
    /// and so on without an end.
    /// </summary>
    private void Tell(ReplicaId peer)
    {
        if (_peers.TryTell(peer, _epoch.Number, Now, _options.BeatInterval / NoticesABeat))
        {
            Send(peer, new EpochNotice(_self, _epoch));
        }
    }

    /// <summary>For the status alone. One beat may be lost.</summary>
    private bool IsHeardLately(ReplicaId voter) =>
        voter == _self || _peers.IsHeardSince(voter, Now - (((2 * BeatsAtRest) + 1) * _options.BeatInterval));

    private sealed record BeatDue : INoSerializationVerificationNeeded
    {
        public static readonly BeatDue Instance = new();
    }
}
