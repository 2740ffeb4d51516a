namespace Paxi.Protocols.WPaxos;

/// <summary>The steps of an <see cref="OwnerActor"/> that a transaction can cause.</summary>
internal interface IReservableOwner : IOwnerHost
{
    /// <summary>Runs phase 1, unless it has already begun. A retired actor answers with <see cref="Lost"/>.</summary>
    void Steal();

    /// <summary>Like <see cref="Steal"/>, but does not wait after a lost ballot.</summary>
    void StealWithoutBackOff();

    /// <summary>Gives the object up as if another replica had a higher ballot.</summary>
    void LoseBallot();

    /// <summary>Gives the object up, without a longer backoff before the next phase 1.</summary>
    void Resign();
}
