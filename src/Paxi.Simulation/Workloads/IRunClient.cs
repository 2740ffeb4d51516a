namespace Paxi.TestKit.Simulation;

/// <summary>What a run asks of each of its sequential clients.</summary>
internal interface IRunClient
{
    /// <summary>Whether it has had its last answer, and no operation is left for it.</summary>
    bool IsDone { get; }

    /// <summary>How its operations ended: done, failed, unknown.</summary>
    int[] Ends { get; }

    /// <summary>How many values of half a MiB and more it has written.</summary>
    int LargestValues { get; }
}
