using System.Globalization;
using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.Epochs;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.TestKit.Checks;
using Paxi.TestKit.Histories;
using Paxi.TestKit.Transcripts;

namespace Paxi.TestKit.Simulation;

/// <content>
/// Records the protocol steps for the replay. The recorder is the last check, so a new violation is that step's.
/// </content>
internal sealed partial class FilmRecorder
{
    /// <summary>The subject of the last executed slot. <see cref="TookEffect"/> supplies its batch.</summary>
    private Subject? _executed;

    public override void Began(ReplicaId replica, Epoch epoch, QuorumSystem quorums)
    {
        if (epoch.Number > 1)
        {
            Mark(StepKind.Epoch, replica, $"is in {epoch}", name: $"epoch {Number(epoch.Number)}");
        }
    }

    public override void Promised(ReplicaId replica, string log, Ballot ballot) =>
        Mark(StepKind.Promise, replica, $"promises {ballot}{In(log)}", log, ballot, name: $"{ballot}");

    public override void Led(ReplicaId replica, string log, Ballot ballot) =>
        Mark(StepKind.Lead, replica, $"leads in {ballot}{In(log)}", log, ballot, name: "leads");

    public override void Opened(ReplicaId replica, string log, Ballot ballot, long firstSlot) =>
        Mark(StepKind.Lead, replica, $"opens {ballot} to all from slot {Number(firstSlot)}{In(log)}", log, ballot,
            name: "opens");

    public override void Accepted(ReplicaId replica, string log, long slot, Ballot ballot, BatchView batch) =>
        Mark(StepKind.Vote, replica, $"votes in {ballot} for slot {Number(slot)}{In(log)}", log, ballot, Number(slot),
            _subjects.Of(batch));

    public override void Witnessed(ReplicaId replica, string log, long after, Ballot ballot, BatchView batch) =>
        Mark(StepKind.Vote, replica, $"holds in {ballot} for a slot after {Number(after)}{In(log)}", log, ballot, "",
            _subjects.Of(batch));

    public override void Decided(ReplicaId replica, string log, long slot, BatchView batch) =>
        Mark(StepKind.Decide, replica, $"knows slot {Number(slot)}{In(log)} to be decided", log, null, Number(slot),
            _subjects.Of(batch));

    public override void Executed(ReplicaId replica, string log, long slot, BatchView batch) =>
        Mark(StepKind.Execute, replica, $"executes slot {Number(slot)}{In(log)}", log, null, Number(slot),
            _executed = _subjects.Of(batch));

    internal override void TookEffect(ReplicaId replica, string log, long slot, Batch batch, SlotEffects effects)
    {
        _subjects.Learn(_executed ?? new Subject(), batch);
        _executed = null;
        CatchUp(LaneOf(replica));
    }

    public override void Restored(ReplicaId replica, string log, long slot, RestoredState state) =>
        Mark(StepKind.Restore, replica, $"restores a snapshot up to slot {Number(slot)}{In(log)}", log, null,
            Number(slot), name: "snapshot");

    public override void Holds(ReplicaId replica, string register, RegisterVersion version) =>
        MarkRegister(StepKind.Vote, replica, "has", register, version);

    public override void Holds(ReplicaId replica, string register, IReadOnlyCollection<RegisterVersion> siblings)
    {
        foreach (var version in siblings)
        {
            Holds(replica, register, version);
        }
    }

    public override void Serves(ReplicaId replica, string register, RegisterVersion version) =>
        MarkRegister(StepKind.Execute, replica, "answers by", register, version);

    public override void Forgets(ReplicaId replica, string register, RegisterVersion version) =>
        MarkRegister(StepKind.Decide, replica, "forgets the deletion that is", register, version);

    public override void Accepted(
        ReplicaId replica, Instance instance, Ballot ballot, BatchView batch, InstanceSet dependencies) =>
        Mark(StepKind.Vote, replica, $"votes in {ballot} for {instance} after {dependencies}", "", ballot,
            $"{instance}", _subjects.Of(batch));

    public override void Committed(ReplicaId replica, Instance instance, Batch batch, InstanceSet dependencies) =>
        Mark(
            StepKind.Decide, replica, $"knows {instance} to be committed after {dependencies}", "", null, $"{instance}",
            _subjects.Learn(_subjects.Of(BatchView.Of(batch)), batch));

    public override void Executed(ReplicaId replica, Instance instance, BatchView batch) =>
        Mark(StepKind.Execute, replica, $"executes {instance}", "", null, $"{instance}", _subjects.Of(batch));

    public override void Restored(ReplicaId replica, InstanceSet executed, RestoredState state) =>
        Mark(StepKind.Restore, replica, $"restores a snapshot of {executed}", name: "snapshot");

    public override void Answered(ClientAnswer answer)
    {
        var operation = answer.Operation;
        var subject = new Subject();
        foreach (var part in operation.Parts.DefaultIfEmpty(operation))
        {
            subject.AddKey(part.Key);
        }

        var what = Subjects.Shorten(operation.Describe() + (operation.Ok == false ? " failed" : ""));
        Mark(new FilmStep(StepKind.Answer, Clients)
        {
            Name = operation switch
            {
                { Ok: false } => "failed",
                { Kind: OperationKind.Get } =>
                    operation.Result is { } value ? $"\"{Subjects.Shorten(value, 12)}\"" : "absent",
                { Swapped: false } => "not swapped",
                _ => "done",
            },
            Client = operation.Client,
            Text = $"client {Number(operation.Client)}: {what}",
            Subject = subject,
        });
    }

    private void MarkRegister(StepKind kind, ReplicaId replica, string action, string register, RegisterVersion version)
    {
        var (subject, number) = (new Subject(), MessageText.Describe(version));
        subject.AddKey(register);
        Mark(kind, replica, $"{action} version {number} of {register}", register, null, $"v{number}", subject);
    }

    private void Mark(
        StepKind kind, ReplicaId replica, string text, string log = "", Ballot? ballot = null, string slot = "",
        Subject? subject = null,
        string? name = null) =>
        Mark(new FilmStep(kind, LaneOf(replica))
        {
            Name = name ?? slot,
            Text = Subjects.Shorten($"{replica} {text}"),
            Log = log,
            Ballot = $"{ballot}",
            Slot = slot,
            Subject = subject,
        });

    private void Mark(FilmStep step)
    {
        NoteCuts();
        _reel.Add(step, Now);
        CatchUp(step.Lane);
    }

    private int LaneOf(ReplicaId replica) => _lanes.GetValueOrDefault(replica.ToString(), -1);

    private static string Number(long value) => value.ToString(CultureInfo.InvariantCulture);
}
