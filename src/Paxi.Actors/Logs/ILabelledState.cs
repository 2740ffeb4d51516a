namespace Paxi.Actors.Logs;

/// <summary>
/// The callbacks from <see cref="LabelledSnapshots"/> to its learner. A label describes which commands a state
/// includes. The protocol defines its format, and it has at most <see cref="LabelledSnapshots.MaxLabelBytes"/> bytes.
/// </summary>
public interface ILabelledState
{
    /// <summary>The label of the present state.</summary>
    byte[] Label();

    /// <summary>Whether a peer's snapshot with this label may replace the state.</summary>
    /// <exception cref="Wire.WireFormatException">The label is malformed.</exception>
    bool Wants(byte[] label);

    /// <summary>Called when a peer's snapshot has replaced the state. It is not durable yet.</summary>
    void Restored(byte[] label);

    /// <summary>Called when a snapshot is durable, so that a restart would begin from it.</summary>
    /// <param name="label">Its label.</param>
    /// <param name="oldest">
    /// The label of the oldest snapshot that is retained for a peer's download, or <paramref name="label"/> if there is
    /// none.
    /// </param>
    void Stored(byte[] label, byte[] oldest);
}
