namespace Paxi.Protocols.WPaxos;

/// <summary>Takes the states that <see cref="LearnerCatchUp"/> has fetched.</summary>
internal interface IStateInstaller
{
    /// <summary>Restores the state if it is newer than the local one. Returns false if it is not valid.</summary>
    bool TryRestore(ObjectState state);

    /// <summary>Call this after the last state of a message.</summary>
    void Flush();
}
