namespace Paxi.Actors.Logs;

/// <summary>
/// What <see cref="LabelledSnapshots"/> wants of its learner. A label says what a state has executed, in the
/// protocol's own bytes, at most <see cref="LabelledSnapshots.MaxLabelBytes"/>.
/// </summary>
public interface ILabelledState
{
    /// <summary>The label of the present state.</summary>
    byte[] Label();

    /// <summary>Whether another replica's snapshot may take the place of the state.</summary>
    /// <exception cref="Wire.WireFormatException">The bytes are no label.</exception>
    bool Wants(byte[] label);

    /// <summary>The state is that of another replica's snapshot now, which is on its way to the disk.</summary>
    void Restored(byte[] label);

    /// <summary>A snapshot is on the disk, and the replica would start from it.</summary>
    /// <param name="label">Its label.</param>
    /// <param name="oldest">That of the oldest one which stays, since another replica downloads it; else the same.</param>
    void Stored(byte[] label, byte[] oldest);
}
