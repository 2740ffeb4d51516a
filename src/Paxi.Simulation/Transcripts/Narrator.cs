using System.Globalization;
using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.Epochs;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.TestKit.Checks;

namespace Paxi.TestKit.Transcripts;

/// <summary>Describes the replicas' steps for a transcript. It is a check only to observe those steps.</summary>
internal sealed class Narrator : Check
{
    private readonly List<Func<string>> _lines = [];
    private readonly Dictionary<UInt128, string> _batches = [];
    private Spread? _spread;

    public override string Name => "narrator";

    public override string Source => "the transcript";

    /// <summary>
    /// Whether a slot is reported only once, at its first execution, without the steps that decided it.
    /// </summary>
    public bool IsBrief { get; set; }

    public override void Began(ReplicaId replica, Epoch epoch, QuorumSystem quorums)
    {
        if (epoch.Number > 1)
        {
            Note($"{replica} is in {epoch}");
        }
    }

    public override void Promised(ReplicaId replica, string log, Ballot ballot) =>
        Detail(() => $"{replica} promises {ballot}{In(log)}");

    public override void Accepted(ReplicaId replica, string log, long slot, Ballot ballot, BatchView batch) =>
        Detail(() => $"{replica} votes in {ballot} for slot {Number(slot)}{In(log)}: {Show(batch)}");

    public override void Witnessed(ReplicaId replica, string log, long after, Ballot ballot, BatchView batch) =>
        _lines.Add(() => $"{replica} holds in {ballot} for a slot after {Number(after)}{In(log)}: {Show(batch)}");

    public override void Led(ReplicaId replica, string log, Ballot ballot) =>
        Note($"{replica} leads in {ballot}{In(log)}");

    public override void Opened(ReplicaId replica, string log, Ballot ballot, long firstSlot) =>
        Note($"{replica} opens {ballot} to all from slot {Number(firstSlot)}{In(log)}");

    public override void Decided(ReplicaId replica, string log, long slot, BatchView batch) =>
        Detail(() => $"{replica} knows slot {Number(slot)}{In(log)} to be decided: {Show(batch)}");

    public override void Executed(ReplicaId replica, string log, long slot, BatchView batch) =>
        Detail(() => $"{replica} executes slot {Number(slot)}{In(log)}: {Show(batch)}");

    /// <summary>Learns the batch's text here too, because a slot may be decided without any message.</summary>
    internal override void TookEffect(ReplicaId replica, string log, long slot, Batch batch, SlotEffects effects)
    {
        Learn(batch);
        if (IsBrief && effects.IsFirst)
        {
            Note($"slot {Number(slot)}{In(log)}: {MessageText.Describe(batch)}");
        }
    }

    public override void Restored(ReplicaId replica, string log, long slot, RestoredState state) =>
        Note($"{replica} restores a snapshot of everything up to slot {Number(slot)}{In(log)}");

    public override void Holds(ReplicaId replica, string register, RegisterVersion version) =>
        Note($"{replica} has version {MessageText.Describe(version)} of {register}");

    public override void Spreads(ReplicaId replica, Spread spread) => _spread = spread;

    public override void Serves(ReplicaId replica, string register, RegisterVersion version) => Note(_spread is not null
        ? $"{replica} acknowledges a write of {register}, "
            + $"whose owners are {string.Join(", ", _spread.OwnersOf(register))}"
        : $"{replica} answers by version {MessageText.Describe(version)} of {register}");

    public override void Forgets(ReplicaId replica, string register, RegisterVersion version) =>
        Note($"{replica} forgets {register}, deleted by version {MessageText.Describe(version)}");

    public override void Accepted(
        ReplicaId replica, Instance instance, Ballot ballot, BatchView batch, InstanceSet dependencies) =>
        _lines.Add(() => $"{replica} votes in {ballot} for {instance} after {dependencies}: {Show(batch)}");

    public override void Committed(ReplicaId replica, Instance instance, Batch batch, InstanceSet dependencies)
    {
        Learn(batch);
        _lines.Add(
            () => $"{replica} knows {instance} to be committed after {dependencies}: {Show(BatchView.Of(batch))}");
    }

    public override void Executed(ReplicaId replica, Instance instance, BatchView batch) =>
        _lines.Add(() => $"{replica} executes {instance}: {Show(batch)}");

    public override void Restored(ReplicaId replica, InstanceSet executed, RestoredState state) =>
        Note($"{replica} restores a snapshot of {executed}");

    public void Note(string line) => _lines.Add(() => line);

    /// <summary>Remembers the text of each batch in the message, because steps report only digests.</summary>
    public void Learn(object message)
    {
        foreach (var batch in MessageText.Batches(message))
        {
            _batches[BatchView.Of(batch).Digest] = MessageText.Describe(batch);
        }
    }

    /// <summary>Returns the lines noted since the last call.</summary>
    public IReadOnlyList<string> Take()
    {
        var taken = _lines.ConvertAll(line => line());
        _lines.Clear();
        return taken;
    }

    private void Detail(Func<string> line)
    {
        if (!IsBrief)
        {
            _lines.Add(line);
        }
    }

    private string Show(BatchView batch) =>
        _batches.GetValueOrDefault(batch.WithoutShare.Digest) ?? batch.WithoutShare.ToString();

    private static string Number(long value) => value.ToString(CultureInfo.InvariantCulture);
}
