using Paxi.Actors;

namespace Paxi.TestKit.Checks;

/// <summary>
/// Checks that a snapshot restores exactly what it claims to cover: the effects of all commands up to its slot, and
/// nothing else.
/// </summary>
internal sealed class SnapshotCheck : Check
{
    public override string Name => "snapshots";

    public override string Source =>
        "Ongaro and Ousterhout, In Search of an Understandable Consensus Algorithm (2014), section 7: log compaction";

    public override void Restored(ReplicaId replica, string log, long slot, RestoredState state) =>
        Compare(replica, FormattableString.Invariant($"slot {slot}{In(log)}"), "that slot", state);

    public override void Restored(ReplicaId replica, InstanceSet executed, RestoredState state) =>
        Compare(replica, executed.ToString(), "them", state);

    private void Compare(ReplicaId replica, string covered, string pronoun, RestoredState state)
    {
        if (!state.IsFaithful)
        {
            Violate(
                $"{replica} was restored to {covered}, "
                + "but its state machine then writes a snapshot that differs from the "
                + "snapshot that it has read");
        }
        else if (state.Expected is null && state.Effects != 0)
        {
            Violate($"{replica} was restored to {covered}, which no replica has executed");
        }
        else if (state.Expected is { } expected && expected != state.Effects)
        {
            Violate($"{replica} was restored to {covered}, but its state is not the one after {pronoun}");
        }
    }
}
