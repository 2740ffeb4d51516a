namespace Paxi.TestKit.World;

/// <summary>Connects a world to real timers and other threads. In a world without one, they fail the run.</summary>
internal interface IPacer
{
    /// <summary>Whether the calling thread must use <see cref="Post"/> instead of changing the world.</summary>
    bool IsOtherThread { get; }

    /// <summary>Queues work for the world's thread. Any thread may call this.</summary>
    void Post<T>(T state, Action<T> work);

    /// <summary>Makes the world run if the caller blocks next, on a task that only the world can end.</summary>
    void PrepareForWait();

    /// <summary>Runs the posted work, and returns the virtual time in ticks that the next step must not pass.</summary>
    long BeginStep();

    /// <summary>Lets a little real time pass, after the world has reached that limit.</summary>
    void WaitForRealClock();
}
