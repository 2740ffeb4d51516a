namespace Paxi.Actors.Clients;

/// <summary>What the client knows about the latest attempt of a command in flight.</summary>
internal enum AttemptState : byte
{
    /// <summary>Nothing suggests that it is lost.</summary>
    Awaited,

    /// <summary>A replica cannot serve it now. The next replica gets it after the retry interval.</summary>
    Dropped,

    /// <summary>It was refused or is known to be lost. The session's target gets it when no pause lasts.</summary>
    RefusedOrLost,
}
